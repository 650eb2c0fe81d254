# frozen_string_literal: true

URLS = [ENV.fetch('REDIS_A'), ENV.fetch('REDIS_B')].freeze
HOUR = 3600
# Without these, a client gives up after a second, or sends a command again.
PATIENT = { connect_timeout: 60, read_timeout: 60, write_timeout: 60, reconnect_attempts: 0 }.freeze

def equal(got, want)
  raise "got #{got.inspect}, want #{want.inspect}" unless got == want
end

# The test may have taken some minutes of a time to live.
def lifetime(left, given)
  raise "#{left} s are left of #{given} s" unless left.between?(given - 600, given)
end
