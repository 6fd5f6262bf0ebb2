import type { ReactNode } from "react"
import { Link } from "wouter"
import { paths } from "../../shell/paths.ts"
import { Badge, SeverityBadge } from "../../ui/badge.tsx"
import { DefinitionSection } from "../../ui/definition.tsx"
import { factsOf, Value } from "../../ui/entries.tsx"
import { Facts } from "../../ui/page.tsx"
import { counted, formatDuration, formatInteger, visible } from "../../ui/values.tsx"
import type { Monitor, OfMonitor } from "./monitor.ts"

type Gate = NonNullable<Monitor["gate"]>

const GATES: Readonly<Record<Gate["type"], (gate: Gate) => string>> = {
  THRESHOLD: ({ count, windowMs }) => `Matches after ${counted(count ?? 0, "hit")} within ${formatDuration(windowMs)}.`,
  MAX_ONCE: ({ windowMs }) => `Matches at most once in ${formatDuration(windowMs)}.`,
  SUM: ({ above, window }) =>
    `Matches when a total exceeds ${/^\d+$/.test(above!) ? `${formatInteger(above!)} base units` : visible(above!)} within ${window}.`,
  EDGE: () => "Fires an alert when the predicate begins to hold, and resolves it when that ends.",
  ABSENCE: ({ window }) => `Fires an alert when no hit comes for ${window}.`,
}

const code = (value: unknown): ReactNode => value != null && <Value value={value} />

const gateFacts = (gate: Gate) =>
  [
    ["Gate", GATES[gate.type](gate)],
    ["Total of", code(gate.of)],
    ["Each with another", code(gate.distinct)],
    ["Separately by", code(gate.by)],
    ["Expected keys", code(gate.keys)],
    ["Clock starts at", code(gate.opens)],
    ["Resolves when", code(gate.resolves)],
    ["Reminds every", gate.repeat],
    ["Updates when", code(gate.repeatWhen)],
    ["Critical when", code(gate.criticalWhen)],
    ["Incident name", code(gate.incident)],
  ] as const

/**
 * Words the path of a selector's key, such as `min_value` as `Min value`. What follows a dot is a name of the user's.
 */
const selectorName = (path: string): string =>
  path.replace(/^[^.]+/, (key) => key[0]!.toUpperCase() + key.slice(1).replaceAll("_", " "))

const selectorFacts = (selector: Monitor["selector"]) => {
  const { kind, every } = selector as Readonly<Record<string, unknown>>
  return factsOf(selector).map(([path, value]): readonly [string, ReactNode] => {
    if (kind === "state" && path === "every")
      return ["Reads every", typeof every === "number" ? counted(every, "block") : value]
    return [kind === "state" && path === "each" ? "Repeats for each" : selectorName(path), value]
  })
}

/** Shows every severity that a monitor's matches can have. */
const Severities = ({ monitor: { severity, routine, gate } }: OfMonitor) => {
  if (routine)
    return (
      <>
        <Badge tone="neutral">Routine</Badge>
        <p className="hint">
          It sets no severity, and only your program gets its matches. Routes and filters take them as warnings.
        </p>
      </>
    )
  if (severity === "CRITICAL" || !gate?.criticalWhen) return <SeverityBadge severity={severity} />
  return (
    <>
      <SeverityBadge severity={severity} /> or <SeverityBadge severity="CRITICAL" />
      <p className="hint">Its gate decides when an alert is critical.</p>
    </>
  )
}

/** The most characters of a monitor's expressions that are shown without a click. */
const LONGEST_SHOWN = 200

export const Definition = ({ monitor }: OfMonitor) => {
  const { id, network, selector, predicate, gate, message, seed, effectiveFrom } = monitor
  const labels = Object.entries(monitor.labels as Readonly<Record<string, string>>).map((pair) => pair.join("="))
  const rules = [...selectorFacts(selector), ["Predicate", code(predicate)] as const, ...(gate ? gateFacts(gate) : [])]
  // A monitor that `add` has generated belongs to no watch.
  const isFolded = monitor.watch !== null || [predicate, gate?.repeatWhen].join("").length > LONGEST_SHOWN
  const isTemplate = /\{[{%#]/.test(message ?? "")
  return (
    <DefinitionSection kind="MONITOR" id={id}>
      <Facts
        items={[
          ["Id", code(id)],
          ["Severity", <Severities key="severity" monitor={monitor} />],
          [
            "Network",
            <Link key="network" href={paths.network(network.id)}>
              {network.id}
            </Link>,
          ],
          ...(isFolded ? [] : rules),
          ["Message", !isTemplate && code(message)],
          [
            "Labels",
            labels.length > 0 && (
              <div className="row">
                {labels.map((text) => (
                  <Link key={text} href={paths.monitors({ text })}>
                    {visible(text)}
                  </Link>
                ))}
              </div>
            ),
          ],
          ["In effect", effectiveFrom && `After block ${formatInteger(effectiveFrom.primary)}`],
          ["Seed", code(seed)],
        ]}
      />
      {isFolded && (
        <details>
          <summary>Selector, predicate and gate</summary>
          <Facts items={rules} />
        </details>
      )}
      {isTemplate && (
        <details>
          <summary>Template of its messages</summary>
          <Facts items={[["Template", code(message)]]} />
        </details>
      )}
    </DefinitionSection>
  )
}

export const LastSample = ({ monitor: { activity } }: OfMonitor) =>
  activity.lastSample !== null && (
    <details>
      <summary>Last sample</summary>
      <div className="panel padded">
        <Facts items={factsOf(activity.lastSample)} />
      </div>
    </details>
  )
