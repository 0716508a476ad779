<?php
// with_predis.php AUTOLOADER PORT...: see sentinel_libraries.py.
require $argv[1];

function connect(array $ports): Predis\Client
{
    return new Predis\Client(array_map(fn($port) => "tcp://127.0.0.1:$port?timeout=5", $ports),
                             ['replication' => 'sentinel', 'service' => 'mymaster']);
}

$ports = array_slice($argv, 2);
$lasting = connect($ports);
while (($line = fgets(STDIN)) !== false) {
    try {
        $client = trim($line) === 'new' ? connect($ports) : $lasting;
        $value = $client->get('present'); // at a replica, until the client has written
        $client->incr('count');
        echo $value === null ? 'missing' : 'ok', "\n";
    } catch (Throwable $error) {
        echo 'failed: ', strtr($error->getMessage(), "\n", ' '), "\n";
    }
}
