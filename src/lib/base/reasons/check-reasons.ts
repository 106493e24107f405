import type { ReasonGroup } from './reason-group.ts';

/** The reasons for failed health checks and failing clients. A row has reasons, their meaning and a remedy. */
export const checkReasons = [
  {
    severity: 'warning',
    condition: 'Healthy',
    rows: [
      [
        ['Failing'],
        'Endpoints fail their health check.',
        'Restore the failing real servers, or correct the health check.',
      ],
      [
        ['ConnectionRefused'],
        'The port is closed.',
        'Start the application, or correct the port of the server or of its health check.',
      ],
      [
        ['ConnectTimeout', 'HostUnreachable', 'NoRoute', 'ConnectFailed'],
        'The director cannot reach the server.',
        "Check that the server is up, and that routes and firewalls admit the director's address.",
      ],
      [
        ['AnswerTimeout'],
        'The response was not complete in time.',
        "Check the server's load, or raise timeoutSeconds of the health check.",
      ],
      [
        ['ConnectionReset', 'ClosedEarly', 'AnswerMalformed', 'TlsFailed'],
        'The server does not follow the protocol of the check.',
        'Check that the port speaks the protocol of the health check, with or without TLS.',
      ],
      [
        [
          'AnswerTooLarge',
          'AnswerUnexpected',
          'StatusUnexpected',
          'BodyUnexpected',
          'NotServing',
          'ServiceUnknown',
        ],
        'The response is not the expected one.',
        "Repeat the health check by hand from a director's host, and read the response and the server's log.",
      ],
      [
        ['CertificateExpired', 'CertificateUntrusted', 'CertificateNameMismatch'],
        "The server's certificate fails verification.",
        "Renew the server's certificate, or set caBundle and serverName of the health check.",
      ],
      [
        ['ScriptFailed', 'ScriptTimeout'],
        'The script of the check fails, or does not end in time.',
        'Run the script by hand, as its user.',
      ],
      [
        ['Flapping'],
        'The server has failed twice in ten minutes.',
        'Find out why it fails repeatedly. It returns a minute after its last failure.',
      ],
      [['NotAskedYet'], 'No probe has finished yet.', 'If this lasts, give the director more CPU time.'],
    ],
  },
  {
    severity: 'warning',
    condition: 'ClientsServed',
    rows: [
      [
        ['NoResponse'],
        'The director sees no response of a real server to its clients.',
        'Check what the message names. NAT servers whose responses bypass the director need forwarding.sourceNAT, and SNAT ' +
          'fails if another program leaves their packets untracked. If these ' +
          'clients are meant to fail, list the reason in ignoredClientFaults.',
      ],
      [
        [
          'ConnectionsRefused',
          'HandshakeIncomplete',
          'EmptyResponses',
          'ResponsesStalled',
          'VipProbeFailed',
          'ClientsFailing',
        ],
        'The director sees clients or a probe through the VIP fail.',
        'Check what the message names. If these clients are meant to fail, list the reason in ' +
          'ignoredClientFaults.',
      ],
      [
        ['RealServersFull'],
        'All servers of a port have reached their upperThreshold.',
        'Raise or remove upperThreshold, or add servers.',
      ],
      [
        ['NotObserved'],
        'The director cannot sample packets.',
        'Do what the message says. Forwarding and health checks are not affected.',
      ],
      [
        ['ConntrackFull'],
        'The kernel drops packets, because its conntrack table is full.',
        'Run "sysctl net.netfilter.nf_conntrack_max=N" with a higher N, and make that permanent.',
      ],
    ],
  },
] as const satisfies readonly ReasonGroup[];
