# frozen_string_literal: true

require 'rack/attack'
require 'redis'
require_relative 'support'

# Periods are counted from 1970. This one does not end during a test.
PERIOD = 100 * 365 * 24 * HOUR

Rack::Attack.throttle('visitors', limit: 5, period: PERIOD) { 'alice' }
site = Rack::MockRequest.new(Rack::Attack.new(->(_) { [200, {}, []] }))
clients = URLS.map { |url| Redis.new(url: url, **PATIENT) }

statuses = clients.cycle.first(8).map do |client|
  Rack::Attack.cache.store = client
  site.get('/').status
end
equal statuses, ([200] * 5) + ([429] * 3)
equal clients[0].ttl(clients[0].keys.first).positive?, true
Rack::Attack.reset!
Rack::Attack.cache.store = clients[0]
equal site.get('/').status, 200
puts 'ok'
