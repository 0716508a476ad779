# A Sidekiq server, and a producer beside it. frameworks.py says how a driver is called, and what it says.
require 'sidekiq/cli'
require 'sidekiq/api'

route, _settings, database, *ports = ARGV
options = { url: "redis://127.0.0.1:#{ports[0]}/#{database}" }
if route == 'sentinel'
  options = { url: "redis://mymaster/#{database}", role: :master,
              sentinels: ports.map { |port| { host: '127.0.0.1', port: port.to_i } } }
end
# Its client has timeouts by default, and needs no others.
Sidekiq.configure_server { |config| config.redis = options }
$stdout.sync = true

class Job
  include Sidekiq::Job

  def perform(number)
    $stdout.write("done #{number}\n")
  end
end

def persist
  yield
rescue StandardError => e
  warn e.inspect
end

Sidekiq.default_configuration.on(:startup) do
  Thread.new do
    1.step do |number|
      persist do
        number.odd? ? Job.perform_async(number) : Job.perform_in(86_400, number)
        $stdout.write("sent #{number}\n")
      end
      sleep Float(ENV['PAUSE_SECONDS'])
    end
  end
  Thread.new do
    $stdin.each_line { persist { Sidekiq::ScheduledSet.new.to_a.each(&:add_to_queue) } }
    exit!(0)
  end
end

server = Sidekiq::CLI.instance
server.parse(['--concurrency', '2', '--require', __FILE__])
Sidekiq.logger.level = Logger::WARN
server.run(boot_app: false)
