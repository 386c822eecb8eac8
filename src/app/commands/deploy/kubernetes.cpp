#include "app/commands/deploy/kubernetes.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <sstream>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>
#include <toml++/toml.h>

#include "core/base/base64.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/text_hash.hpp"
#include "ovid/agent/state.hpp"
#include "platform/zeromq/resolver.hpp"
#include "runtime/server/security/password_file.hpp"

namespace ovid::app {
namespace {

constexpr const char* kObjectHeader = R"(---
apiVersion: {}
kind: {}
metadata:
  name: "{}"
  labels: {{{}}}
)";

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
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {{type: RuntimeDefault}}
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
            - {{name: tmp, mountPath: /tmp}}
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

constexpr const char* kCodeSource = R"(
              - configMap:
                  name: "{}-{}"
                  items:)";

constexpr std::chrono::seconds kKubernetesGraceDefault{30};
constexpr std::size_t kEntryNameBytesMax = 253;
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

/// In printable ASCII, because YAML parsers fold or reject some other characters. Nullopt if the
/// text is not UTF-8.
std::optional<std::string> yaml_string(const std::string& text) try {
  // The escapes of JSON are also those of YAML, except that YAML has no surrogate pairs.
  const std::string json = nlohmann::json(text).dump(-1, ' ', true);
  const auto unit = [&json](std::size_t at) { return std::stoul(json.substr(at + 2, 4), {}, 16); };
  std::string yaml;
  for (std::size_t at = 0, size = 0; at < json.size(); at += size) {
    const bool is_pair = json.compare(at, 2, "\\u") == 0 && unit(at) >> 10 == 0x36;
    size = is_pair ? 12 : json[at] == '\\' ? 2 : 1;
    yaml += is_pair ? fmt::format("\\U{:08x}",
                                  0x10000 + ((unit(at) & 0x3ff) << 10 | (unit(at + 6) & 0x3ff)))
                    : json.substr(at, size);
  }
  return yaml;
} catch (const nlohmann::json::type_error&) {
  return std::nullopt;
}

std::string yaml_block(const std::string& text) {
  std::string block = "|\n";
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);)
    block += line.empty() ? "\n" : fmt::format("    {}\n", line);
  return block;
}

/// This follows the table in docs/operating/checklist.md.
std::uint64_t memory_mib_for(std::uint64_t stored_bytes) {
  constexpr std::uint64_t kEmptyBoxMib = 256;
  return kEmptyBoxMib + 2 * (stored_bytes >> 20);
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

std::string labels_of(const config::Configuration& service, const char* application = "ovid") {
  return fmt::format(R"(app.kubernetes.io/name: {}, app.kubernetes.io/instance: "{}")", application,
                     service.name);
}

std::string object_header(const config::Configuration& service, const char* version,
                          const char* kind, const std::string& part = "") {
  return fmt::format(kObjectHeader, version, kind,
                     part.empty() ? service.name : service.name + "-" + part, labels_of(service));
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

/// The contents of a Secret or a ConfigMap, which have separate fields for text and for base64.
std::string data_fields(const DeployedFiles& entries, const std::string& text_field,
                        const std::string& binary_field) {
  std::string texts;
  std::string binaries;
  for (const auto& [name, contents] : entries)
    if (const auto text = yaml_string(contents))
      texts += fmt::format("  \"{}\": {}\n", name, *text);
    else
      binaries += fmt::format("  \"{}\": \"{}\"\n", name, base::in_base64(contents));
  return (texts.empty() ? "" : text_field + ":\n" + texts) +
         (binaries.empty() ? "" : binary_field + ":\n" + binaries);
}

struct CodeMap {
  std::string object;
  std::string volume_source;
};

/// The name of the ConfigMap depends on its contents, so a pod keeps its code until it is deleted.
CodeMap code_map(const Deployment& deployment, const DeployedFiles& code) {
  const config::Configuration& service = deployment.service;
  DeployedFiles entries;
  std::string items;
  std::uint64_t hash = 0;
  for (const auto& [path, contents] : code) {
    const std::string key = flat_file_name(path);
    const auto quoted = yaml_string(path);
    if (!quoted || key.size() > kEntryNameBytesMax || key.starts_with(".."))
      throw base::CannotStart(
          fmt::format("a ConfigMap cannot hold a file with the path {}; rename it", path));
    entries[key] = contents;
    items += fmt::format("\n                    - {{key: \"{}\", path: {}{}}}", key, *quoted,
                         deployment.executables.contains(path) ? ", mode: 0550" : "");
    hash = base::text_hash(contents, base::text_hash(path, hash));
  }
  const std::string part = fmt::format("code-{:016x}", hash);
  return {object_header(service, "v1", "ConfigMap", part) + "immutable: true\n" +
              data_fields(entries, "data", "binaryData"),
          fmt::format(kCodeSource, service.name, part) + items};
}

std::size_t entry_bytes(const DeployedFiles::value_type& file) {
  return 2 * file.first.size() + file.second.size();
}

CodeMap code_maps(const Deployment& deployment) {
  std::vector<DeployedFiles> parts;
  std::size_t size = 0;
  for (const auto& file : deployment.code) {
    size += entry_bytes(file);
    if (parts.empty() || size > kConfigMapCodeBytesMax) {
      parts.emplace_back();
      size = entry_bytes(file);
    }
    parts.back().insert(file);
  }
  CodeMap all;
  for (const DeployedFiles& part : parts) {
    const CodeMap one = code_map(deployment, part);
    all.object += one.object;
    all.volume_source += one.volume_source;
  }
  return all;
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
  return object_header(service, "v1", "Secret", owner) + data_fields(entries, "stringData", "data");
}

std::string exporter_objects(const config::Configuration& service, const std::string& name,
                             const std::string& image) {
  const std::string labels = labels_of(service, "ovid-metrics");
  const auto header = [&](const char* version, const char* kind) {
    return fmt::format(kObjectHeader, version, kind, service.name + "-" + name, labels);
  };
  return header("apps/v1", "Deployment") +
         fmt::format(kExporterDeployment, fmt::arg("name", service.name),
                     fmt::arg("exporter", name), fmt::arg("labels", labels),
                     fmt::arg("image", image), fmt::arg("port", Exporter::kPort)) +
         header("v1", "Service") + fmt::format(kExporterService, labels, Exporter::kPort);
}

}  // namespace

bool fits_config_maps(const DeployedFiles& code) {
  std::size_t size = 0;
  std::size_t names = 0;  // A StatefulSet lists each path twice.
  for (const auto& file : code) {
    if (entry_bytes(file) > kConfigMapCodeBytesMax) return false;
    size += entry_bytes(file);
    names += 2 * file.first.size();
  }
  return size <= kPodCodeBytesMax && names <= kConfigMapCodeBytesMax;
}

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
  const CodeMap code = code_maps(deployment);
  std::string objects = shared_objects(service) + code.object;
  std::string secrets;
  for (const config::Box& box : service.boxes) {
    secrets += secret_object(service, box.name, deployment.secrets.at(box.name));
    objects += object_header(service, "apps/v1", "StatefulSet", box.name);
    objects +=
        fmt::format(kStatefulSet, fmt::arg("name", service.name), fmt::arg("box", box.name),
                    fmt::arg("labels", labels_of(service)), fmt::arg("host", box.host),
                    fmt::arg("zone", box.zone.empty() ? "" : fmt::format(kZoneSelector, box.zone)),
                    fmt::arg("port", box.port), fmt::arg("ports", gateway_ports(service, box.name)),
                    fmt::arg("image", *quoted_image), fmt::arg("socket", kProbeSocket),
                    fmt::arg("memory", memory_mib_for(deployment.capacities.at(box.name))),
                    fmt::arg("volume", volume_gib), fmt::arg("code", code.volume_source),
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

}  // namespace ovid::app
