use strict;
use warnings;
use Redis;
use Time::HiRes qw(time sleep);

$| = 1;
$SIG{PIPE} = 'IGNORE';
my (undef, $key, @ports) = @ARGV;

# By default the library does not connect again, so the application does.
my $client;
for (my $n = 1; ; $n++, sleep 0.05) {
    my $began = time;
    my $written = eval {
        $client //= Redis->new(sentinels => [map { "127.0.0.1:$_" } @ports], service => 'mymaster');
        $client->sadd($key, $n);
        1;
    };
    if ($written) {
        printf "%d %.3f %.3f\n", $n, $began, time;
    } else {
        warn $@;
        undef $client;
    }
}
