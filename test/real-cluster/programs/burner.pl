# An HTTP server that spends MILLISECONDS of CPU time on each request, one request at a time, and responds with the
# name of its pod. It is Perl, because that starts within a small CPU limit and has no compiler that warms up.
use strict;
use IO::Select;
use IO::Socket::INET;

my $listener = IO::Socket::INET->new(LocalPort => 80, Listen => 1024, ReuseAddr => 1) or die "listen: $!";
$SIG{PIPE} = 'IGNORE';
$SIG{TERM} = sub { exit };

sub used { my ($user, $system) = times; $user + $system }

# The clock has steps of 10 ms. A running total makes the mean exact, system calls included.
my $due = used();
# An idle connection must not block the others, and a waiting request goes before a new connection.
my $sockets = IO::Select->new($listener);
while (1) {
  my @ready = $sockets->can_read or next;
  my ($client) = grep { $_ != $listener } @ready;
  unless ($client) {
    $sockets->add(scalar $listener->accept);
    next;
  }
  $sockets->remove($client);
  sysread $client, my $request, 4096 or next;
  $due += $ENV{MILLISECONDS} / 1000;
  while (used() < $due) { for (1 .. 20_000) { } }
  syswrite $client, "HTTP/1.0 200 OK\r\n\r\n$ENV{HOSTNAME} \n";
}
