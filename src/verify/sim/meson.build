sim_files = files(
  'campaign.cpp',
  'disk.cpp',
  'folder.cpp',
  'host.cpp',
  'lives.cpp',
  'past_life.cpp',
  'recording.cpp',
  'reduction.cpp',
  'shrinker.cpp',
  'witness.cpp',
  'world.cpp',
  'zoo.cpp',
)
