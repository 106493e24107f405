name: Bug report
description: Something does not work as the manual says. For a vulnerability, see SECURITY.md instead.
body:
  - type: textarea
    attributes:
      label: What did you do, what did you expect, and what happened?
      description: Include the objects that you applied.
    validations:
      required: true
  - type: textarea
    attributes:
      label: Support bundle
      description: >-
        Run `lvs-operator support-bundle` or `kubectl lvs support-bundle` while the fault lasts, and attach the archive.
        It has addresses and names, so look at it first. If you cannot share it, paste the output of `status` and
        `--version`.
    validations:
      required: true
  - type: input
    attributes:
      label: Platform
      placeholder: Debian 13, Kubernetes 1.34, Calico, kube-proxy in iptables mode
