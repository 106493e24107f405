# A sidecar that uses 0.03 cores, whatever the application does.
use strict;

$SIG{TERM} = sub { exit };
for (my $due = 0; sleep 1; $due += 0.03) {
  while ((times)[0] < $due) { for (1 .. 20_000) { } }
}
