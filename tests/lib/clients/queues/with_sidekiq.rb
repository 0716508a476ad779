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

# Once, 10 to 15 s after the start, the scheduler sends commands outside its rescue. It ends if any
# server is away just then. This handler only takes note of that.
Sidekiq.default_configuration.error_handlers << lambda { |error, _context, _config|
  is_away = error.is_a?(RedisClient::ConnectionError) || error.message.start_with?('LOADING')
  Thread.current[:ends_with_valkey_too] = is_away && error.backtrace.any?(/initial_wait/)
}

# Sidekiq replaces some of its threads when they end and goes on without others, so no test would notice.
TracePoint.new(:thread_end) do
  next unless Thread.current.name&.start_with?('sidekiq.')
  next if Thread.current[:ends_with_valkey_too]

  warn "the thread #{Thread.current.name} has ended"
  exit!(1)
end.enable

Sidekiq.default_configuration.on(:startup) do
  pauses = Queue.new # each is a queue that is closed when the pause ends
  Thread.new do
    1.step do |number|
      unless pauses.empty?
        $stdout.write("paused #{number}\n")
        pauses.pop.pop
      end
      persist do
        number.odd? ? Job.perform_async(number) : Job.perform_in(86_400, number)
        $stdout.write("sent #{number}\n")
      end
      sleep Float(ENV['PAUSE_SECONDS'])
    end
  end
  Thread.new do
    pause = nil
    $stdin.each_line(chomp: true) do |order|
      case order
      when 'pause' then pauses << (pause = Queue.new)
      when 'resume' then pause.close
      else persist { Sidekiq::ScheduledSet.new.to_a.each(&:add_to_queue) }
      end
    end
    exit!(0)
  end
end

server = Sidekiq::CLI.instance
server.parse(['--require', __FILE__])
Sidekiq.logger.level = Logger::WARN
server.run(boot_app: false)
