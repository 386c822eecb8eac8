#include "app/commands/deploy/kubernetes.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <sstream>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <toml++/toml.h>

#include "app/commands/deploy/kubernetes_code.hpp"
#include "app/commands/deploy/kubernetes_yaml.hpp"
#include "core/base/cannot_start.hpp"
#include "ovid/agent/state.hpp"
#include "platform/zeromq/resolver.hpp"
#include "runtime/server/security/password_file.hpp"

namespace ovid::app {
namespace {

constexpr const char* kHeadlessService = R"(spec:
  clusterIP: None
  # No pod becomes ready before all of them have found each other.
  publishNotReadyAddresses: true
  selector: {{{}}}
)";

constexpr const char* kGatewayService = R"(spec:
  selector: {{{}}}
  ports:
    - {{port: {}, targetPort: {}{}}}
)";

constexpr const char* kDisruptionBudget = R"(spec:
  # maxUnavailable would not count a box whose StatefulSet has no pod.
  minAvailable: {}
  selector:
    matchLabels: {{{}}}
    matchExpressions:
      - {{key: box, operator: In, values: ["{}"]}}
)";

constexpr const char* kStatefulSet = R"(spec:
  serviceName: "{name}"
  replicas: 1
  podManagementPolicy: Parallel
  # A rolling update would restart the StatefulSets of all boxes at once.
  updateStrategy: {{type: OnDelete}}
  selector:
    matchLabels: {{{labels}, box: "{box}"}}
  template:
    metadata:
      labels: {{{labels}, box: "{box}"}}
      annotations: {{kubectl.kubernetes.io/default-container: ovid}}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # This includes the time for which the box waits for running tasks.
      terminationGracePeriodSeconds: {grace}
      # For operator commands in this pod.
      hostAliases:
        - {{ip: 127.0.0.1, hostnames: ["{host}"]}}{zone}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{{labels}}}
          # Only a preference, because a volume or a small cluster may leave no other zone.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: {{{labels}}}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {{type: RuntimeDefault}}{init}
      containers:
        - name: ovid
          image: {image}
          imagePullPolicy: IfNotPresent
          command: [ovid, run, /etc/ovid/service.toml, "{box}", --data, /var/lib/ovid,
                    --key, /etc/ovid, --probe-socket, {socket}]
          # The operator creates this Secret, for the variables that `secrets` names.
          envFrom:
            - secretRef: {{name: "{name}-secrets", optional: true}}
          ports:
            - {{name: mesh, containerPort: {port}}}{ports}
          resources:
            requests: {{cpu: 250m, memory: {memory}Mi}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {{drop: [ALL]}}
          # The probes read neither the service file nor a key, which may be ahead of the box.
          startupProbe:
            exec:
              command: [ovid, probe, {socket}, --live]
            periodSeconds: 2
            timeoutSeconds: 10
            failureThreshold: 300
          # Succeeds without a quorum, and while the box drains.
          livenessProbe:
            exec:
              command: [ovid, probe, {socket}, --live]
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            exec:
              command: [ovid, probe, {socket}]
            periodSeconds: 5
            timeoutSeconds: 10
          volumeMounts:
            - {{name: config, mountPath: /etc/ovid, readOnly: true}}
            - {{name: data, mountPath: /var/lib/ovid}}
            - {{name: tmp, mountPath: /tmp}}{mount}
      volumes:
        - {{name: tmp, emptyDir: {{}}}}
        - name: config
          projected:
            defaultMode: 0440
            sources:
              - configMap: {{name: "{name}"}}
              # Without `items`, so that a running pod receives new secrets.
              - secret: {{name: "{name}-{box}"}}{code}
  volumeClaimTemplates:
    - metadata: {{name: data}}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {{storage: {volume}Gi}}
)";

constexpr const char* kZoneSelector = R"(
      nodeSelector: {{topology.kubernetes.io/zone: "{}"}})";

constexpr std::chrono::seconds kKubernetesGraceDefault{30};
constexpr std::size_t kSecretBytesMax = std::size_t{1} << 20;
constexpr const char* kProbeSocket = "/var/lib/ovid/probe.socket";

// Its labels differ from those of the boxes, so that none of their selectors matches it.
constexpr const char* kExporterDeployment = R"(spec:
  replicas: 1
  selector:
    matchLabels: {{{labels}}}
  template:
    metadata:
      labels: {{{labels}}}
      annotations: {{prometheus.io/scrape: "true", prometheus.io/port: "{port}"}}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {{type: RuntimeDefault}}
      containers:
        - name: exporter
          image: {image}
          imagePullPolicy: IfNotPresent
          command: [ovid, metrics, /etc/ovid/service.toml, --key, /etc/ovid,
                    --listen, "0.0.0.0:{port}"]
          ports:
            - {{name: metrics, containerPort: {port}}}
          resources:
            requests: {{cpu: 50m, memory: 64Mi}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {{drop: [ALL]}}
          readinessProbe:
            tcpSocket: {{port: metrics}}
          volumeMounts:
            - {{name: config, mountPath: /etc/ovid, readOnly: true}}
      volumes:
        - name: config
          projected:
            defaultMode: 0440
            sources:
              - configMap: {{name: "{name}"}}
              - secret: {{name: "{name}-{exporter}"}}
)";

constexpr const char* kExporterService = R"(spec:
  selector: {{{}}}
  ports:
    - {{name: metrics, port: {}, targetPort: metrics}}
)";

std::string yaml_block(const std::string& text) {
  std::string block = "|\n";
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);)
    block += line.empty() ? "\n" : fmt::format("    {}\n", line);
  return block;
}

/// This follows the advice in docs/operating/checklist.md.
std::uint64_t memory_mib_for(std::uint64_t stored_bytes) {
  constexpr std::uint64_t kEmptyBoxMib = 256;
  return kEmptyBoxMib + (stored_bytes >> 20) * 5 / 2;
}

/// A StatefulSet appends 11 characters to its name in a label of at most 63.
void require_object_name(const std::string& name) {
  constexpr std::size_t kLengthMax = 52;
  if (name.size() > kLengthMax || name.front() < 'a' || name.back() == '-' ||
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") != std::string::npos)
    throw base::CannotStart(fmt::format(
        "{} is not a valid name in Kubernetes; expected at most {} lowercase letters, digits and "
        "inner hyphens, starting with a letter",
        name, kLengthMax));
}

/// Null unless other pods can reach the gateway at this box.
const config::Endpoint* exposed_at(const config::Gateway& gateway, const std::string& box) {
  const auto found = gateway.listen.find(box);
  if (found == gateway.listen.end() || net::is_loopback_host(found->second.host)) return nullptr;
  return &found->second;
}

/// At most 15 characters, and unaffected by other gateways, since pods outlive their manifests.
std::string port_name(const config::Gateway& gateway) {
  return fmt::format("{}-{}", gateway.protocol, agent::hash_slot(gateway.name));
}

/// A number works at once, whereas only new pods declare a new name. But only a name can exclude
/// some pods, or stand for different ports.
std::string target_port(const config::Configuration& service, const config::Gateway& gateway) {
  std::set<int> ports;
  for (const config::Box& box : service.boxes) {
    const config::Endpoint* endpoint = exposed_at(gateway, box.name);
    ports.insert(endpoint ? endpoint->port : 0);
  }
  return ports.size() == 1 ? std::to_string(*ports.begin()) : port_name(gateway);
}

/// Tells an ingress or a service mesh how to reach the gateway.
const char* app_protocol(const config::Gateway& gateway) {
  if (gateway.protocol != "http") return "";
  return gateway.tls_cert_file.empty() ? ", appProtocol: http" : ", appProtocol: https";
}

std::string shared_objects(const config::Configuration& service) {
  const std::string labels = labels_of(service);
  std::string text = object_header(service, "v1", "ConfigMap");
  text += "data:\n  service.toml: " + yaml_block(service.text);
  text += object_header(service, "v1", "Service") + fmt::format(kHeadlessService, labels);
  std::vector<std::string> boxes;
  for (const config::Box& box : service.boxes) boxes.push_back(box.name);
  for (const config::Gateway& gateway : service.gateways)
    for (const config::Box& box : service.boxes)
      if (const config::Endpoint* endpoint = exposed_at(gateway, box.name)) {
        text += object_header(service, "v1", "Service", gateway.name);
        text += fmt::format(kGatewayService, labels, endpoint->port, target_port(service, gateway),
                            app_protocol(gateway));
        break;
      }
  return text + object_header(service, "policy/v1", "PodDisruptionBudget") +
         fmt::format(kDisruptionBudget, boxes.size() - 1, labels, fmt::join(boxes, R"(", ")"));
}

std::string gateway_ports(const config::Configuration& service, const std::string& box) {
  std::string ports;
  for (const config::Gateway& gateway : service.gateways)
    if (const config::Endpoint* endpoint = exposed_at(gateway, box))
      ports += fmt::format("\n            - {{name: {}, containerPort: {}}}", port_name(gateway),
                           endpoint->port);
  return ports;
}

std::string secret_object(const config::Configuration& service, const std::string& owner,
                          const BoxSecrets& secrets) {
  DeployedFiles entries = secrets.keys;
  for (const auto& [path, contents] : secrets.passwords) {
    const std::string name = flat_file_name(path);
    if (name.size() > kEntryNameBytesMax)
      throw base::CannotStart("the path of password_file is too long for a Secret: " + path);
    entries[name] = contents;
  }
  std::size_t size = 0;
  for (const auto& [name, contents] : entries) size += contents.size();
  if (size > kSecretBytesMax)
    throw base::CannotStart(fmt::format(
        "the keys, passwords and TLS files of box {} have {} bytes, but a Secret holds at most {}",
        owner, size, kSecretBytesMax));
  return object_header(service, "v1", "Secret", owner) + data_fields(entries, "stringData", "data");
}

std::string exporter_objects(const config::Configuration& service, const std::string& name,
                             const std::string& image) {
  const char* const application = "ovid-metrics";
  const std::string labels = labels_of(service, application);
  return object_header(service, "apps/v1", "Deployment", name, application) +
         fmt::format(kExporterDeployment, fmt::arg("name", service.name),
                     fmt::arg("exporter", name), fmt::arg("labels", labels),
                     fmt::arg("image", image), fmt::arg("port", Exporter::kPort)) +
         object_header(service, "v1", "Service", name, application) +
         fmt::format(kExporterService, labels, Exporter::kPort);
}

}  // namespace

std::string with_pod_addresses(const config::Configuration& service) {
  require_object_name(service.name);
  toml::table file = toml::parse(service.text);
  auto& boxes = file["boxes"].ref<toml::table>();
  for (const config::Box& box : service.boxes) {
    require_object_name(service.name + "-" + box.name);
    if (box.name == "secrets")
      throw base::CannotStart(fmt::format(
          "the Secret of the box would replace {}-secrets; rename box secrets", service.name));
    if (!boxes[box.name].is_table()) boxes.insert_or_assign(box.name, toml::table{});
    auto& entry = boxes[box.name].ref<toml::table>();
    entry.insert_or_assign("address",
                           fmt::format("{0}-{1}-0.{0}:{2}", service.name, box.name, box.port));
    entry.insert_or_assign("bind", "0.0.0.0");
  }
  for (const config::Gateway& gateway : service.gateways)
    for (const config::Box& box : service.boxes)
      if (const config::Endpoint* endpoint = exposed_at(gateway, box.name)) {
        require_object_name(service.name + "-" + gateway.name);
        file["gateways"][gateway.name]["listen"].ref<toml::table>().insert_or_assign(
            box.name, fmt::format("0.0.0.0:{}", endpoint->port));
      }
  for (const config::Gateway& gateway : service.gateways)
    for (const auto& [key, member] : config::kGatewayFiles) {
      const auto flatten = [](std::string& path) { path = flat_file_name(path); };
      const auto value = file["gateways"][gateway.name][key];
      if (toml::array* const list = value.as_array())
        for (toml::node& each : *list) flatten(each.ref<std::string>());
      else if (value)
        flatten(value.ref<std::string>());
    }
  std::ostringstream text;
  text << toml::toml_formatter(file, toml::format_flags::none) << '\n';  // printable ASCII
  return text.str();
}

DeployedFiles kubernetes_files(const Deployment& deployment, const std::string& image,
                               int volume_gib) {
  const config::Configuration& service = deployment.service;
  const auto quoted_image = yaml_string(image);
  if (!quoted_image) throw base::CannotStart("--image is not valid UTF-8");
  const PackedCode code = pack_code(deployment, *quoted_image);
  std::string objects = shared_objects(service) + code.config_maps;
  std::string secrets;
  // Pods are scheduled in about this order, and can avoid only the zones of those before them.
  std::vector<config::Box> boxes = service.boxes;
  std::ranges::stable_sort(boxes, {}, [](const config::Box& box) { return box.zone.empty(); });
  for (const config::Box& box : boxes) {
    secrets += secret_object(service, box.name, deployment.secrets.at(box.name));
    objects += object_header(service, "apps/v1", "StatefulSet", box.name);
    objects +=
        fmt::format(kStatefulSet, fmt::arg("name", service.name), fmt::arg("box", box.name),
                    fmt::arg("labels", labels_of(service)), fmt::arg("host", box.host),
                    fmt::arg("zone", box.zone.empty() ? "" : fmt::format(kZoneSelector, box.zone)),
                    fmt::arg("port", box.port), fmt::arg("ports", gateway_ports(service, box.name)),
                    fmt::arg("image", *quoted_image), fmt::arg("socket", kProbeSocket),
                    fmt::arg("memory", memory_mib_for(deployment.capacities.at(box.name))),
                    fmt::arg("volume", volume_gib), fmt::arg("code", code.volumes),
                    fmt::arg("init", code.init_container), fmt::arg("mount", code.mount),
                    fmt::arg("grace", (kKubernetesGraceDefault + deployment.drain).count()));
  }
  if (const auto& exporter = deployment.exporter) {
    BoxSecrets own;
    if (!exporter->key.empty()) own.keys[Exporter::kKeyFile] = exporter->key;
    secrets += secret_object(service, exporter->name, own);
    objects += exporter_objects(service, exporter->name, *quoted_image);
  }
  return {{"service.toml", service.text}, {"service.yaml", objects}, {"secrets.yaml", secrets}};
}

std::string apply_command(const DeployedFiles& manifests) {
  for (const char* name : {"service.yaml", "secrets.yaml"}) {
    const std::string_view yaml = manifests.at(name);
    for (std::size_t begin = 0, end = 0; end != yaml.npos; begin = end + 1) {
      end = yaml.find("\n---\n", begin);
      if (annotation_bytes(yaml.substr(begin, end - begin)) > kAnnotationBytesMax)
        return "apply --server-side --force-conflicts";
    }
  }
  return "apply";
}

}  // namespace ovid::app
