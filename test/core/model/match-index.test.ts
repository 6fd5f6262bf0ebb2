import { assert, it } from "vitest"
import { MatchIndex } from "../../../core/model/match-index.ts"
import { type MonitorDefinition, severityOf } from "../../../core/model/resource.ts"
import type { MonitorMatch } from "../../../core/model/routing.ts"

const SEVERITIES = ["info", "warning", "critical"] as const
const LABELS: ReadonlyArray<Record<string, string>> = [
  {},
  { team: "a" },
  { team: "b" },
  { team: "a", env: "prod" },
  { env: "" },
  { constructor: "a" },
]

const monitors = ["x", "y", "z"].flatMap((id) =>
  ["x", "n"].flatMap((network) =>
    [{}, ...SEVERITIES.map((severity) => ({ severity }))].flatMap((severity) =>
      LABELS.map((labels) => ({ id, network, labels, ...severity }) as MonitorDefinition),
    ),
  ),
)

const rules = [
  [{ monitors: ["x"] }, { monitors: ["x", "y", "x"] }],
  [{ networks: ["x"] }, { networks: ["n", "other"] }],
  [{ severity: ["warning"] }, { severity: ["info", "critical"] }],
  LABELS.map((labels) => ({ labels })),
]
  .reduce<Array<MonitorMatch>>(
    (matches, keys) => matches.flatMap((match) => [{}, ...keys].map((key) => ({ ...match, ...key }))),
    [{}, {}],
  )
  .map((match, id) => ({ id, match }))

const selects = ({ monitors: ids, networks, severity, labels = {} }: MonitorMatch, monitor: MonitorDefinition) =>
  (ids?.includes(monitor.id) ?? true) &&
  (networks?.includes(monitor.network) ?? true) &&
  (severity?.includes(severityOf(monitor)) ?? true) &&
  Object.entries(labels).every(([name, value]) => monitor.labels![name] === value)

it("the index finds exactly the rules whose keys all hold, each once", () => {
  const index = new MatchIndex(rules, (found) => found.map(({ id }) => id))
  for (const monitor of monitors) {
    assert.deepStrictEqual(
      index.of(monitor).toSorted((a, b) => a - b),
      rules.filter(({ match }) => selects(match, monitor)).map(({ id }) => id),
    )
  }
})
