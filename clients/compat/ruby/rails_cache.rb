# frozen_string_literal: true

require 'active_support'
require 'active_support/cache'
require 'active_support/core_ext/numeric/bytes'
require_relative 'support'

# The store turns an error into a miss, and also swallows what its handler raises. It does not swallow an exit.
def store(url, **options)
  handler = ->(method:, exception:, **) { abort "#{method}: #{exception.inspect}" }
  ActiveSupport::Cache.lookup_store(:redis_cache_store, url: url, error_handler: handler, **PATIENT, **options)
end

a, b = URLS.map { |url| store("#{url}/1") }

equal a.fetch('item', expires_in: HOUR) { { price: 3 } }, { price: 3 }
equal b.fetch('item') { raise 'a miss' }, { price: 3 }
lifetime b.redis.ttl('item'), HOUR
equal b.write('item', 0, unless_exist: true), false
equal [b.delete('item'), a.delete('item'), a.exist?('item')], [1, 0, false]

large = Random.new(1).bytes(200_000)
a.write('large', large)
equal b.read('large') == large, true

pages = (0...30).to_h { |i| ["page#{i}", i] }
a.write_multi(pages)
equal b.read_multi(*pages.keys, 'missing'), pages
equal b.delete_multi(%w[page0 page1 missing]), 2
b.delete_matched('page*')
equal [a.read_multi(*pages.keys), a.exist?('large')], [{}, true]

threads = (URLS * 2).map do |url|
  Thread.new(store("#{url}/1")) { |cache| Array.new(25) { cache.increment('hits', 1, expires_in: HOUR) } }
end
equal threads.flat_map(&:value).sort, (1..100).to_a
equal b.decrement('hits', 10), 90
lifetime a.redis.ttl('hits'), HOUR

# With a namespace, clear scans for its keys. Without one it sends FLUSHDB.
named = URLS.map { |url| store("#{url}/1", namespace: 'shop') }
named[0].write('item', 1)
named[1].clear
equal [named[0].read('item'), a.exist?('large')], [nil, true]
sessions = store("#{URLS[0]}/0")
sessions.write('session', 'alice')
b.clear
equal [a.exist?('large'), sessions.read('session')], [false, 'alice']
puts 'ok'
