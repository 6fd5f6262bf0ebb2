import { seedShape } from "../../core/definitions/seeds/shapes.ts"
import { EntryKeys, MonitorTest } from "../../core/model/monitor-test.ts"
import { RESOURCE_KINDS } from "../../core/model/resource.ts"
import { jsonSchemaOf, type Shape } from "../../core/plugin/config/json-schema.ts"
import { HEAD, rowsOf } from "./config-keys.ts"
import { table } from "./table.ts"

/** The keys of `gate` and `match` have their own tables, and the page describes `id` once. */
const keysTable = (shape: Shape): string =>
  table(
    HEAD,
    rowsOf(shape).filter(([key]) => key !== "`id`" && !/^`(gate|match)\./.test(key!)),
  )

/** A key that several types of gate share has one row. */
const gateTable = ({ anyOf = [] }: Shape): string => {
  const rows = anyOf.flatMap((gate) =>
    rowsOf(gate)
      .filter(([key]) => key !== "`type`")
      .map((cells) => ({ cells, gate: `\`${gate.properties!["type"]!.enum![0]}\`` })),
  )
  const shared = Array.from(Map.groupBy(rows, ({ cells }) => cells.join()).values(), (same) =>
    same[0]!.cells.toSpliced(1, 0, same.map(({ gate }) => gate).join(", ")),
  )
  return table(HEAD.toSpliced(1, 0, "gates"), shared)
}

/** The tables of the keys of seed files and tests, each with its name. */
export const resourceTables = (): Array<[string, string]> => [
  ...RESOURCE_KINDS.map((kind): [string, string] => [kind, keysTable(seedShape(kind))]),
  ["match", keysTable(seedShape("route").properties!["match"]!)],
  ["gate", gateTable(seedShape("monitor").properties!["gate"]!)],
  ["watched-address", keysTable(seedShape("watch").properties!["addresses"]!.items as Shape)],
  ["test", keysTable(jsonSchemaOf(MonitorTest) as Shape)],
  ["test-entry", keysTable(jsonSchemaOf(EntryKeys) as Shape)],
]
