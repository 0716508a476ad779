# The cache store of Rails. A job's keys fall into several slots. frameworks.py says how a driver is
# called, and what it says.
require 'active_support'
require 'active_support/cache'

_route, _settings, database, port = ARGV
# The store hides errors unless its handler raises them, and by default waits only for a second.
CACHE = ActiveSupport::Cache.lookup_store(
  :redis_cache_store, url: "redis://127.0.0.1:#{port}/#{database}", namespace: 'rails',
                      connect_timeout: 30, read_timeout: 30, write_timeout: 30,
                      error_handler: ->(exception:, **) { raise exception }
)
$stdout.sync = true

def entries(number)
  %w[a b c].to_h { |part| ["#{number}:#{part}", [number, part]] }
end

def take(number)
  wanted = entries(number)
  $stdout.write("done #{number}\n") if CACHE.read_multi(*wanted.keys) == wanted
  CACHE.delete_multi(wanted.keys)
end

def persist
  yield
rescue StandardError => e
  warn e.inspect
end

held = Queue.new
Thread.new do
  $stdin.each_line { persist { take(held.pop) until held.empty? } }
  exit!(0)
end
1.step do |number|
  persist do
    CACHE.write_multi(entries(number), expires_in: 3600)
    number.odd? ? take(number) : held << number
    $stdout.write("sent #{number}\n")
  end
  sleep Float(ENV['PAUSE_SECONDS'])
end
