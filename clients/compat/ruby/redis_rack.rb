# frozen_string_literal: true

require 'rack'
require 'rack/session/redis'
require_relative 'support'

site = lambda do |env|
  session = env['rack.session']
  case env['PATH_INFO']
  when '/login' then session['user'] = 'alice'
  when '/logout' then session.destroy
  end
  [200, {}, [session['user'] || 'nobody']]
end
a, b = URLS.map do |url|
  Rack::MockRequest.new(Rack::Session::Redis.new(site, redis_server: { url: url, **PATIENT }, expire_after: HOUR))
end

visitor = { 'HTTP_COOKIE' => a.get('/login')['Set-Cookie'].split(';').first }
equal b.get('/me', visitor).body, 'alice'
redis = Redis.new(url: URLS[1], **PATIENT)
equal redis.dbsize, 1
lifetime redis.ttl(redis.keys.first), HOUR
b.get('/logout', visitor)
equal a.get('/me', visitor).body, 'nobody'
puts 'ok'
