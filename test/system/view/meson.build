# suite view: the pages that `ovid draw` makes, in a browser; each test leaves a screenshot in the
# build folder. It is the same in a sanitized build.
if get_option('b_sanitize') == 'none'
  samples = executable('samples', 'samples.cpp', '../../unit/analysis/view/story.cpp',
    dependencies: view_dep)
  foreach name : ['page', 'million']
    test('view/' + name, python, args: ['-B', files(name + '_test.py')],
      env: {'OVID': ovid.full_path(), 'SAMPLES': samples.full_path(),
        'SCREENSHOTS': meson.current_build_dir()},
      depends: [ovid, samples], suite: name == 'million' ? 'long' : 'view', timeout: 300)
  endforeach
endif
