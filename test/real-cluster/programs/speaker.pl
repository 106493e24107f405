# What MetalLB's speaker does in L2 mode: it answers ARP for the addresses in its arguments without binding them, and
# announces them when it starts. kube-proxy forwards what then arrives.
use strict;
use Socket qw(SOCK_DGRAM inet_aton);

my ($packet_family, $arp, $request, $reply) = (17, 0x0806, 1, 2);
$SIG{TERM} = sub { exit };

sub of_uplink { open my $file, '<', "/sys/class/net/eth0/$_[0]" or die "$_[0]: $!"; <$file> =~ s/[:\n]//gr }
my ($index, $mac) = (of_uplink('ifindex'), pack 'H12', of_uplink('address'));
sub link_address { pack 'S n i S C C a8', $packet_family, $arp, $index, 1, 0, 6, $_[0] }

socket my $socket, $packet_family, SOCK_DGRAM, 0 or die "socket: $!";
bind $socket, link_address('') or die "bind: $!";

sub announce {
  my ($address, $to_mac, $to_address) = @_;
  my $packet = pack 'n n C C n a6 a4 a6 a4', 1, 0x0800, 6, 4, $reply, $mac, $address, $to_mac, $to_address;
  send $socket, $packet, 0, link_address($to_mac) or die "send: $!";
}

my %addresses = map { inet_aton($_) => 1 } @ARGV;
announce($_, "\xff" x 6, $_) for keys %addresses;
while (defined recv $socket, my $packet, 64, 0) {
  my ($operation, $sender_mac, $sender, $target) = unpack 'x6 n a6 a4 x6 a4', $packet;
  announce($target, $sender_mac, $sender) if $operation == $request && $addresses{$target};
}
