app_commands_deploy_files = files(
  'deploy_command.cpp',
  'install_settings.cpp',
  'kubernetes.cpp',
  'kubernetes_code.cpp',
  'kubernetes_yaml.cpp',
  'npm_project.cpp',
  'project_files.cpp',
  'rollout.cpp',
  'scripts.cpp',
  'setup_plan.cpp',
  'systemd.cpp',
)
sourced = files('scripts/credentials.sh', 'scripts/list_files.sh', 'scripts/rollout_settings.sh',
  'scripts/rollout_steps.sh', 'scripts/sets_secret.sh')
foreach name, constant : {
  'check_secrets': 'kCheckSecretsScript',
  'install': 'kInstallScript',
  'install_exporter': 'kExporterInstallScript',
  'list_files': 'kListFilesScript',
  'rollout_kubernetes': 'kKubernetesRolloutScript',
  'rollout_systemd': 'kSystemdRolloutScript',
}
  app_commands_deploy_files += custom_target(input: 'scripts' / name + '.sh',
    output: name + '_sh.cpp', depend_files: sourced,
    command: [join_text, 'app/commands/deploy/scripts.hpp', 'ovid::app::' + constant])
endforeach
