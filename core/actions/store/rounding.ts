import { BigIntType, DecimalType, type EntityProperty, type MikroORM, ReferenceKind } from "@mikro-orm/core"
import { Effect } from "effect"
import { select } from "../../storage/orm.ts"

/**
 * Whether an entity's property can hold more digits than a JavaScript number has. Generated keys and versions do not
 * count, because they never get that far.
 */
const needsEveryDigit = (property: EntityProperty): boolean => {
  const { kind, persist, autoincrement, version, customType, runtimeType, columnTypes } = property
  if (kind !== ReferenceKind.SCALAR || persist === false || autoincrement || version) return false
  if (customType instanceof BigIntType) return customType.mode !== "number"
  if (runtimeType === "number") return false
  return (
    customType instanceof DecimalType ||
    runtimeType === "bigint" ||
    /^(numeric|decimal|bigint)/i.test(columnTypes?.[0] ?? "")
  )
}

/**
 * Whether a column of this type keeps digits as text. By SQLite's rules of affinity, any other converts them to a
 * number.
 */
const keepsText = (type: string): boolean => !/int/i.test(type) && /char|clob|text|blob|^$/i.test(type)

/** Warns of the columns in which SQLite would round amounts. */
export const warnOfRounding = Effect.fnUntraced(function* (orm: MikroORM) {
  for (const { className, tableName, props, embeddable, virtual } of orm.getMetadata().getAll().values()) {
    const amounts = !tableName || embeddable || virtual ? [] : props.filter(needsEveryDigit)
    if (amounts.length === 0) continue
    // The table may differ from its entity. If it is locked or not created yet, the entity decides.
    const columns = yield* Effect.promise(() =>
      select(orm.em.fork(), "select name, type from pragma_table_info(?)", tableName).catch(() => []),
    )
    for (const { name, fieldNames, columnTypes } of amounts) {
      const type: string =
        columns.find((column) => column["name"] === fieldNames?.[0])?.["type"] ?? columnTypes?.[0] ?? ""
      if (keepsText(type)) continue
      yield* Effect.logWarning(
        `${className}.${name} has a column of type ${type}, in which SQLite can round numbers of more than 15 digits; ` +
          `declare an amount as p.bigint().columnType("text"), change the column in table ${tableName}, and check its values`,
      )
    }
  }
})
