# Helm values of the scenarios, beside the image.
director:
  configuration:
    # A node has one slow processor. With the default of 250 ms, addresses would move whenever the machine is busy.
    failover: { advertMilliseconds: 1500 }
switch:
  enabled: true
  certificateNamespaces: [default]
  # No scenario has a long request through a switch.
  finishWithinSeconds: 20
controller:
  # For the same reason.
  lease: { durationSeconds: 30, renewDeadlineSeconds: 25, retryPeriodSeconds: 5 }
  # All pods must fit on that processor when the other node is gone.
  resources: { requests: { cpu: 50m } }
  # See monitoring.ts.
  extraArgs: ['--prometheus-url=http://192.0.2.1:9090']
