analysis_view_files = files(
  'causes.cpp',
  'diagram.cpp',
  'drawn_times.cpp',
  'exports.cpp',
  'figure.cpp',
  'page.cpp',
  'page_data.cpp',
  'run.cpp',
  'sequence.cpp',
  'sequence_figure.cpp',
)
