# suite cable: share/ovid.lua, which shows in Wireshark what nodes send to each other. It is the same
# in a sanitized build.
if get_option('b_sanitize') == 'none'
  cable_env = {'OVID': ovid.full_path()}
  foreach name : ['capture', 'dissector', 'doubt']
    cable_args = ['-B', files(name + '_test.py')]
    test('wireshark/' + name, python, args: cable_args, env: cable_env,
      depends: ovid, suite: 'cable', timeout: 300)
    test('wireshark/' + name + ' long', python, args: cable_args, env: cable_env + {'OVID_LONG': '1'},
      depends: ovid, suite: 'long', timeout: 300)
  endforeach
endif
