// oxlint-disable no-underscore-dangle -- MikroORM's names
/*
 * Works out which rows a read through MikroORM depends on, so that batch-reads.ts can tell whether the earlier events of a
 * batch have changed them.
 *
 * For example, `em.findOne(Account, 7)` depends on one row, and `em.find(Entry, { account: 7 })` on the table of entries.
 * So a batch that has added an entry may still make the first read, but must be split for the second.
 *
 * Only plain reads are understood: a condition on an entity's own columns, and the entities that its foreign keys point
 * to. Any other read, such as one with a join to a collection, a formula or raw SQL, is taken to depend on every table.
 */
import {
  type EntityManager,
  type EntityMetadata,
  type EntityProperty,
  helper,
  isRaw,
  LockMode,
  QueryHelper,
  RawQueryFragment,
  ReferenceKind,
  Utils,
} from "@mikro-orm/core"

/** The methods of a manager that `scopeOf` understands. `refresh` and the loading of relations call one of them. */
export const BATCH_READS = ["find", "findOne", "count", "countBy", "populate"]

/** A call of a method of a manager that reads. */
export interface Read {
  readonly manager: EntityManager
  readonly method: string
  readonly args: ReadonlyArray<unknown>
}

type Filtered = readonly [EntityMetadata, properties: ReadonlyArray<string>]

/** What a plain read depends on. */
export interface ReadScope {
  readonly meta: EntityMetadata
  /** The primary keys that it looks up. Undefined if it selects rows in another way. */
  readonly keys: ReadonlyArray<unknown> | undefined
  readonly schema: string | undefined
  /** The other types of entities that it loads, through foreign keys. */
  readonly joined: ReadonlySet<EntityMetadata>
  /** The properties that the entity's active filters test. */
  readonly filtered: ReadonlyArray<string>
  /** The related types that have active filters, with the properties that those test. */
  readonly filteredRelatives: ReadonlyArray<Filtered>
  /** Whether it overwrites the entities that the manager already has. */
  readonly refreshes: boolean
  /** Whether it asks the database even for an entity that the manager already has. */
  readonly skipsCache: boolean
}

type Fields = { readonly [name: string]: unknown }

const isObject = (value: unknown): value is Fields => Utils.isPlainObject(value)

const holdsForeignKey = ({ kind, owner, polymorphic }: EntityProperty): boolean =>
  !polymorphic && (kind === ReferenceKind.MANY_TO_ONE || (kind === ReferenceKind.ONE_TO_ONE && owner))

const isColumn = ({ kind, formula }: EntityProperty): boolean =>
  !formula && (kind === ReferenceKind.SCALAR || kind === ReferenceKind.EMBEDDED)

/** Whether a condition has raw SQL or a query builder in it. */
const containsSql = (value: unknown): boolean => {
  if (Array.isArray(value)) return value.some(containsSql)
  if (isRaw(value)) return true
  if (isObject(value)) return RawQueryFragment.hasObjectFragments(value) || Object.values(value).some(containsSql)
  return typeof value === "object" && value !== null && "getFormattedQuery" in value
}

/** Whether a condition or an order uses only the entity's own columns. It adds their properties to `names`. */
const usesOwnColumns = (meta: EntityMetadata, condition: unknown, names: Array<string> = []): boolean => {
  if (Array.isArray(condition)) return condition.every((part) => usesOwnColumns(meta, part, names))
  if (!isObject(condition)) return true
  return Object.entries(condition).every(([name, value]) => {
    if (name.startsWith("$")) return usesOwnColumns(meta, value, names)
    const property: EntityProperty | undefined = meta.properties[name]
    if (property === undefined) return false
    names.push(name)
    if (!holdsForeignKey(property)) return isColumn(property)
    const target = property.targetMeta!
    const ofTarget: Array<string> = []
    return usesOwnColumns(target, value, ofTarget) && ofTarget.every((key) => target.primaryKeys.includes(key))
  })
}

/** Whether an entity and a path from it, such as `account.owner`, load only plain rows. It adds their types to `joined`. */
const loadsPlainRows = (meta: EntityMetadata, path: ReadonlyArray<string>, joined: Set<EntityMetadata>): boolean => {
  const isComputed = meta.virtual || meta.view || meta.props.some(({ formula, lazy }) => formula && !lazy)
  if (isComputed || meta.root.inheritanceType === "tpt") return false
  const follow = (relation: EntityProperty, rest: ReadonlyArray<string>): boolean => {
    if (!holdsForeignKey(relation)) return false
    const target = relation.targetMeta!
    if (joined.has(target) && rest.length === 0) return true
    return loadsPlainRows(target, rest, joined.add(target))
  }
  if (!meta.relations.every((relation) => !relation.eager || follow(relation, []))) return false
  const [name, ...rest] = path
  if (name === undefined) return true
  const property: EntityProperty | undefined = meta.properties[name]
  return property !== undefined && (isColumn(property) || follow(property, rest))
}

/** The types that a read loads besides its own, or undefined if it loads anything but plain rows. */
const joinedTypes = (meta: EntityMetadata, { populate, fields }: Fields): ReadonlySet<EntityMetadata> | undefined => {
  const joined = new Set<EntityMetadata>()
  const hints = [populate || [], fields || []].flat()
  const isPlain =
    loadsPlainRows(meta, [], joined) &&
    hints.every((hint) => typeof hint === "string" && loadsPlainRows(meta, hint.split("."), joined))
  return isPlain ? joined : undefined
}

const plainKey = (key: unknown): unknown => (Utils.isEntity(key, true) ? helper(key).getPrimaryKey() : key)

const isKey = (key: unknown): boolean => key != null && !isObject(key)

/** The primary keys that a condition names, if it tests nothing else. */
const keysIn = (meta: EntityMetadata, where: unknown): ReadonlyArray<unknown> | undefined => {
  const named: unknown = Array.isArray(where) ? where : Utils.extractPK(where, meta, true)
  if (meta.compositePK) {
    const isOneKey = Array.isArray(named) && named.every((part) => isKey(part) && !Array.isArray(part))
    return isOneKey ? [named.map(plainKey)] : undefined
  }
  const isList = isObject(named) && Object.keys(named).length === 1
  const keys = [isList ? (named["$in"] ?? named["$eq"]) : named].flat()
  return keys.every(isKey) ? keys.map(plainKey) : undefined
}

/** The properties that the program's active filters test, or undefined if they depend on more than own columns. */
const filteredProperties = async (manager: EntityManager, meta: EntityMetadata, options: Fields) => {
  // The prototype's method leaves out our own limit to a tenant.
  const { applyFilters }: EntityManager = Object.getPrototypeOf(manager)
  const filter = await applyFilters
    .call(manager, meta.class, {}, (options["filters"] ?? {}) as never, "read", options)
    // The read itself reports a filter that throws.
    .catch(() => undefined)
  const properties: Array<string> = []
  return !containsSql(filter) && usesOwnColumns(meta, filter, properties) ? properties : undefined
}

/** The filters of the types that these refer to. MikroORM joins such a type even if the read does not populate it. */
const filtersOfRelatives = async (manager: EntityManager, types: ReadonlyArray<EntityMetadata>, options: Fields) => {
  const found: Array<Filtered> = []
  for (const relation of types.flatMap(({ relations }) => relations)) {
    if (relation.kind !== ReferenceKind.MANY_TO_ONE && relation.kind !== ReferenceKind.ONE_TO_ONE) continue
    const filters = QueryHelper.mergePropertyFilters(relation.filters, options["filters"] as never)
    for (const target of relation.polymorphTargets ?? [relation.targetMeta!]) {
      const properties = await filteredProperties(manager, target, { ...options, filters })
      if (properties === undefined) return undefined
      if (properties.length > 0) found.push([target, properties])
    }
  }
  return found
}

/** Brings the arguments of the methods that read into one form. */
const argumentsOf = ({ manager, method, args }: Read) => {
  const options: Fields = isObject(args[2]) ? args[2] : {}
  if (method === "populate") {
    const [entity] = Utils.asArray(args[0] as object)
    // A many-to-many `matching` queries the driver, and shows itself only by populating nothing afterwards.
    if (Utils.asArray(args[1]).length === 0) return { meta: undefined, where: [], options }
    // It finds no rows of its own, but loads the relations of entities that the manager has.
    return { meta: entity && helper(entity)?.__meta, where: [], options: { ...options, populate: args[1] } }
  }
  const where = method === "countBy" ? options["where"] : args[1]
  return { meta: manager.getMetadata().find(args[0] as never), where, options }
}

/** What a read depends on. Undefined means that it may be any row of any table. */
export const scopeOf = async (read: Read): Promise<ReadScope | undefined> => {
  const { manager, method } = read
  const { meta, where, options } = argumentsOf(read) as { meta?: EntityMetadata; where: unknown; options: Fields }
  if (meta === undefined) return undefined
  const joined = joinedTypes(meta, options)
  if (joined === undefined) return undefined
  const clauses = [where, options["orderBy"], options["having"], options["unionWhere"]]
  if (containsSql(clauses) || !usesOwnColumns(meta, clauses)) return undefined
  const filtered = await filteredProperties(manager, meta, options)
  const filteredRelatives = await filtersOfRelatives(manager, [meta, ...joined], options)
  if (filtered === undefined || filteredRelatives === undefined) return undefined
  const named = (options["schema"] as string | undefined) ?? manager.schema
  const schema = manager.config.getDriver().getSchemaName(meta, named === undefined ? {} : { schema: named })
  const findsEntities = method === "find" || method === "findOne"
  const keys = findsEntities ? keysIn(meta, where) : undefined
  const refreshes = options["refresh"] === true
  const skipsCache = refreshes || method === "find" || Number(options["lockMode"]) > LockMode.OPTIMISTIC
  return {
    meta,
    keys: method === "populate" ? [] : keys,
    schema,
    joined,
    filtered,
    filteredRelatives,
    refreshes,
    skipsCache,
  }
}
