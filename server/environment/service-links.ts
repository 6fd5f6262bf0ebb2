/**
 * Kubernetes sets variables in every pod for each Service of its namespace. Those of a Service named `blockwatcher` or
 * `blockwatcher-…` have this program's prefix.
 */
export const isServiceLink = (name: string, value: string): boolean =>
  /_(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?)$/.test(name) ||
  (name.endsWith("_PORT") && /^(tcp|udp|sctp):\/\/[\da-f.:[\]]+:\d+$/i.test(value))

export const ignoredServiceLink = (name: string, value: string): string =>
  `${name} is ${JSON.stringify(value)}, the address of a Kubernetes Service; using the default instead. ` +
  `Set ${name} yourself, or set enableServiceLinks: false in the pod`
