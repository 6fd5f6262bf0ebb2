// oxlint-disable no-underscore-dangle -- MikroORM's names
/*
 * Finds the amounts that a numeric column would round, so that their run can fail instead. There are three ways:
 *
 * - SQLite's numbers pass through floats. 10^18 + 1 wei come back as 10^18, whoever has written them.
 * - PostgreSQL rounds to the scale of a column. `p.decimal()` is numeric(10,0), which stores 1.5 as 2.
 * - MikroORM may compare decimals as floats, or at the entity's scale. It then overlooks a small change, and writes nothing.
 *
 * The columns are found once. An ORM that keeps its amounts as text has none, and its runs check nothing.
 */
import {
  type AnyEntity,
  BigIntType,
  DecimalType,
  type EntityManager,
  type EntityMetadata,
  type EntityProperty,
  helper,
  ReferenceKind,
} from "@mikro-orm/core"
import { select } from "../../storage/orm.ts"
import { knownEntities, metaOf } from "./changes.ts"

/** A number as `digits` times ten to the `exponent`. The digits have no zeros at either end. */
interface Amount {
  readonly digits: string
  readonly exponent: number
}

/** A column that can round. */
interface AmountColumn {
  readonly property: EntityProperty
  readonly type: string
  /** Whether an amount is read as it was written. */
  readonly keeps: (amount: Amount) => boolean
}

/** The columns of the entities that have any, by the configuration of their ORM. */
const amountColumns = new WeakMap<object, ReadonlyMap<EntityMetadata, ReadonlyArray<AmountColumn>>>()

const NUMBER = /^[+-]?(\d*)\.?(\d*)(?:e([+-]?\d+))?$/i

/** How many decimal digits a float always keeps. */
const FLOAT_DIGITS = 15

const ADVICE = 'declare the amount as p.bigint().columnType("text"), change its column, and restart'

/** Undefined for anything but a number, such as null or a fragment of SQL. */
const amountOf = (value: unknown): Amount | undefined => {
  const parts = typeof value === "object" ? null : NUMBER.exec(String(value))
  if (parts === null) return undefined
  const [, whole = "", fraction = "", power = "0"] = parts
  const padded = `${whole}${fraction}`.replace(/^0+/, "")
  const digits = padded.replace(/0+$/, "")
  return { digits, exponent: digits === "" ? 0 : Number(power) - fraction.length + padded.length - digits.length }
}

const isSameAmount = (one: Amount, other: Amount | undefined): boolean =>
  one.digits === other?.digits && one.exponent === other.exponent

/** A round integer beyond the safe ones does not count, because one that is read may have been rounded to it. */
const fitsFloat = ({ digits, exponent }: Amount): boolean =>
  exponent < 0 ? digits.length <= FLOAT_DIGITS : Number.isSafeInteger(Number(`0${digits}e${exponent}`))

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

/** Undefined if a column of this type keeps every amount. */
const limitOf = (type: string, property: EntityProperty, isSqlite: boolean): AmountColumn["keeps"] | undefined => {
  if (isSqlite) return keepsText(type) ? undefined : fitsFloat
  if (/^(real|double|float)/i.test(type)) return fitsFloat
  const numeric = /^(?:numeric|decimal)\s*\(\d+(?:,\s*(\d+))?\)|^(?:big|small)?int/i.exec(type)
  if (numeric === null || property.customType instanceof BigIntType) return undefined
  const scale = Number(numeric[1] ?? 0)
  return ({ exponent }) => -exponent <= scale
}

const COLUMN_TYPES = {
  sqlite: "select name, type from pragma_table_info(?)",
  postgres: `select attname as name, format_type(atttypid, atttypmod) as type from pg_attribute
    where attrelid = to_regclass(concat_ws('.', quote_ident(?), quote_ident(?)))`,
}

const columnsOf = async (em: EntityManager, meta: EntityMetadata): Promise<ReadonlyArray<AmountColumn>> => {
  const { tableName, schema = em.config.getSchema(), props, embeddable, virtual } = meta
  const amounts = !tableName || embeddable || virtual ? [] : props.filter(needsEveryDigit)
  if (amounts.length === 0) return []
  const isSqlite = !em.getPlatform().getDefaultClientUrl().startsWith("postgres")
  const reader = em.fork({ disableContextResolution: true })
  const reading = isSqlite
    ? select(reader, COLUMN_TYPES.sqlite, tableName)
    : select(reader, COLUMN_TYPES.postgres, schema ?? null, tableName)
  // The table may differ from its entity. If it is locked or not created yet, the entity decides.
  const columns = await reading.catch(() => [])
  return amounts.flatMap((property) => {
    const found = columns.find((column) => column["name"] === property.fieldNames?.[0])
    const type: string = found?.["type"] ?? property.columnTypes?.[0] ?? ""
    const keeps = limitOf(type, property, isSqlite)
    if (keeps === undefined && !(property.customType instanceof DecimalType)) return []
    return { property, type, keeps: keeps ?? (() => true) }
  })
}

/** Finds the columns of an ORM that can round. */
export const findAmountColumns = async (em: EntityManager): Promise<void> => {
  const found = new Map<EntityMetadata, ReadonlyArray<AmountColumn>>()
  for (const meta of em.getMetadata().getAll().values()) {
    const columns = await columnsOf(em, meta)
    if (columns.length > 0) found.set(meta, columns)
  }
  if (found.size > 0) amountColumns.set(em.config, found)
  else amountColumns.delete(em.config)
}

export const hasAmountColumns = (em: EntityManager): boolean => amountColumns.has(em.config)

type Values = Readonly<Record<string, unknown>>

/** Why these values cannot be stored, if one of them would round. Those that a row has `stored` already do not count. */
export const findRoundedValues = (
  em: EntityManager,
  meta: EntityMetadata,
  values: Values,
  stored: Values = {},
): string | undefined => {
  for (const { property, type, keeps } of amountColumns.get(em.config)?.get(meta) ?? []) {
    const { name, customType } = property
    const value = values[name]
    const before = stored[name]
    const amount = amountOf(value)
    if (amount === undefined || isSameAmount(amount, amountOf(before))) continue
    const what = `${meta.className}.${name}`
    if (!keeps(amount)) return `${what} has a column of type ${type}, which cannot keep ${value} exactly: ${ADVICE}`
    if (before != null && customType instanceof DecimalType && customType.compareValues(`${before}`, `${value}`))
      return `MikroORM would not save the change of ${what} from ${before} to ${value}, because it rounds both: ${ADVICE}`
  }
  return undefined
}

/** Why an entity that was just loaded cannot be trusted, if one of its amounts may have been rounded. */
export const findRoundedRead = (em: EntityManager, entity: AnyEntity): string | undefined => {
  if (!hasAmountColumns(em)) return undefined
  const { __meta: meta, __originalEntityData: read = {} } = helper(entity)
  return findRoundedValues(em, meta, read as Values)
}

/** Why the changes of a manager cannot be written, if one of its amounts would round. */
export const findRoundedChange = (em: EntityManager): string | undefined => {
  const columns = amountColumns.get(em.config)
  if (columns === undefined) return undefined
  // A flush also writes the new entities that others refer to.
  const flushed = em.getUnitOfWork(false).getChangeSets()
  for (const entity of knownEntities(em).union(new Set<AnyEntity>(flushed.map((change) => change.entity)))) {
    const meta = metaOf(entity)
    if (!columns.has(meta)) continue
    const values = em.getComparator().prepareEntity(entity) as Values
    const reason = findRoundedValues(em, meta, values, helper(entity).__originalEntityData as Values | undefined)
    if (reason !== undefined) return reason
  }
  return undefined
}
