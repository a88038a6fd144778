require "redis"

$stdout.sync = true
mode, key, *ports = ARGV
client = if mode == "sentinel"
  Redis.new(url: "redis://mymaster", sentinels: ports.map { |p| { host: "127.0.0.1", port: p.to_i } })
else
  Redis.new(cluster: ports.map { |p| "redis://127.0.0.1:#{p}" })
end

(1..).each do |n|
  began = Time.now.to_f
  begin
    client.sadd?(key, n)
    puts "#{n} #{began} #{Time.now.to_f}"
  rescue Redis::BaseError, Errno::ECONNRESET => e # version 4.8 passes on a reset while it connects to a dying node
    warn e.inspect
  end
  sleep 0.05
end
