# Sidekiq's part of TestClientsJobs: the job class for the workers, and a producer, sidekiq_jobs.rb FIRST STEP END SECONDS.
# The producer prints a line for each job, with what went wrong, if anything did.

require "sidekiq"

class Work
  include Sidekiq::Worker

  def perform(number)
    File.write(ENV["JOBS_EXECUTED"], "#{number} #{Time.now.to_f}\n", mode: "a")
  end
end

if $PROGRAM_NAME == __FILE__
  $stdout.sync = true
  first, step, last = ARGV[0, 3].map(&:to_i)
  (first...last).step(step) do |number|
    began = Time.now.to_f
    begin
      Work.perform_async(number)
      puts "#{number} #{began}"
    rescue StandardError => e
      puts "#{number} #{began} #{e.inspect.tr("\n", " ")}"
    end
    sleep ARGV[3].to_f
  end
end
