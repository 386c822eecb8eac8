paxos_files = files(
  'acceptor.cpp',
  'journal.cpp',
  'leader.cpp',
  'learner.cpp',
  'member.cpp',
  'message.cpp',
  'scout.cpp',
)
