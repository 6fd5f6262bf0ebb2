import { shortened } from "../../../../../core/base/for-server.ts"
import { evmAddress } from "../../../../../plugins/shared/evm-address.ts"
import type { ItemKind } from "../../../../../plugins/sources/evm-rpc/selectors/signatures.ts"
import { type NamedParameter, recordOf, recordOfAny } from "../../../../../plugins/sources/evm-rpc/wire/abi.ts"
import { all, any, type Condition, quote } from "./cel.ts"
import { Untranslatable } from "./expression.ts"
import type { Monitor } from "./format.ts"
import { type Include, translate } from "./predicate.ts"
import { type Declaration, declarationBy, declarationsIn } from "./signatures.ts"

/** A selector and its predicate. One monitor of OpenZeppelin Monitor may need several. */
export interface Selection {
  /** The word that tells its id from those of the monitor's other selections. */
  readonly role: string
  readonly selector: { readonly kind: "event" | "call" | "transaction" } & Readonly<Record<string, unknown>>
  readonly condition: Condition
  readonly include: ReadonlyArray<Include>
  /** The events or functions that it decodes. */
  readonly declarations: ReadonlyArray<Declaration>
}

/** What the conversion of a monitor finds. */
export interface Findings {
  readonly notes: Set<string>
  /** Why it would alert on other transactions than before. */
  readonly differences: Set<string>
}

type Filter = Pick<Selection, "condition" | "include">

const joined = (junction: typeof all, filters: ReadonlyArray<Filter>): Filter => ({
  condition: junction(filters.map(({ condition }) => condition)),
  include: filters.flatMap(({ include }) => include),
})

const filter = (condition: Condition, ...include: ReadonlyArray<Include>): Filter => ({ condition, include })

/**
 * Translates the expression of one condition. One that CEL cannot express lets everything pass, so that the monitor is
 * not blind if it is enabled as it is.
 */
const filterOf = (
  path: string,
  expression: string | null | undefined,
  parameters: ReadonlyArray<NamedParameter> | null,
  { notes, differences }: Findings,
): Filter => {
  if (expression?.trim() === "")
    notes.add(`${path}.expression is an empty text, which never matched. It now lets everything pass.`)
  try {
    const translated = translate(expression ?? "", parameters)
    for (const remark of translated.remarks) notes.add(`In ${path}.expression, ${remark}.`)
    return translated
  } catch (error) {
    if (!(error instanceof Untranslatable)) throw error
    differences.add(`${path}.expression is left out, as ${error.message}. It was: ${shortened(expression!, 300)}`)
    return filter(true)
  }
}

/** The conditions on the transaction. Only successful transactions have logs. */
const transactionFilter = (monitor: Monitor, isOfLog: boolean, findings: Findings): Filter => {
  const filters = (monitor.match_conditions?.transactions ?? []).map(({ status, expression }, i) => {
    const own = filterOf(`match_conditions.transactions.${i}`, expression, null, findings)
    const wanted = status?.toLowerCase() ?? "any"
    if (wanted === "any") return own
    if (!isOfLog)
      findings.notes.add(
        `match_conditions.transactions.${i} now tests the real status. Before, a reverted transaction could count as a success.`,
      )
    const hasStatus = isOfLog
      ? filter(wanted === "success")
      : filter(`transaction.status == '${wanted === "success" ? "success" : "reverted"}'`, "transaction")
    return joined(all, [hasStatus, own])
  })
  // Some chains have logs without a transaction.
  return joined(all, [
    filter(!isOfLog || "has(transaction)"),
    filters.length === 0 ? filter(true) : joined(any, filters),
  ])
}

interface Contract {
  readonly path: string
  readonly address: string
  readonly spec: unknown
}

export const contractsOf = ({ addresses }: Monitor, { differences }: Findings): ReadonlyArray<Contract> =>
  addresses.flatMap(({ address, contract_spec: spec }, i) => {
    const parsed = evmAddress.parse(address.trim().toLowerCase())
    if (parsed === null) differences.add(`addresses.${i} is left out, as it is not 0x and 40 hex digits`)
    return parsed === null ? [] : [{ path: `addresses.${i}`, address: evmAddress.format(parsed), spec }]
  })

/** A declaration, the contracts that have it, and the conditions that name it. */
interface Watched {
  readonly declaration: Declaration
  readonly addresses: Set<string>
  readonly filters: Map<string, Filter>
}

const watchedOf = (kind: ItemKind, monitor: Monitor, contracts: ReadonlyArray<Contract>, findings: Findings) => {
  const conditions = monitor.match_conditions?.[`${kind}s`] ?? []
  if (conditions.length === 0) return []
  const declared = contracts.flatMap(({ path, address, spec }) =>
    declarationsIn(kind, spec, (problem) =>
      findings.notes.add(`${path}.contract_spec is not read in full: ${problem}.`),
    ).map((declaration) => ({ address, declaration })),
  )
  const bySignature = Map.groupBy(declared, ({ declaration }) => declaration.signature.toLowerCase())
  const watched = new Map<string, Watched>()
  for (const [i, { signature, expression }] of conditions.entries()) {
    const path = `match_conditions.${kind}s.${i}`
    const alone = declarationBy(kind, signature)
    const similar = bySignature.get(alone?.signature.toLowerCase() ?? "") ?? []
    const exact = similar.filter(({ declaration }) => declaration.signature === signature.replaceAll(/\s/g, ""))
    const guessed =
      similar.length > 0 || alone === null ? similar : contracts.map(({ address }) => ({ address, declaration: alone }))
    if (exact.length === 0)
      findings.differences.add(
        `no contract_spec has the ${kind} ${shortened(signature, 300)} of ${path}, so check its signature`,
      )
    for (const { address, declaration } of exact.length > 0 ? exact : guessed) {
      const one: Watched = watched.get(declaration.text) ?? { declaration, addresses: new Set(), filters: new Map() }
      watched.set(declaration.text, one)
      one.addresses.add(address)
      if (!one.filters.has(path)) one.filters.set(path, filterOf(path, expression, declaration.parameters, findings))
      if (declaration.text.endsWith(" anonymous"))
        findings.differences.add(`${declaration.name} is anonymous, so logs of other events can match it`)
    }
  }
  return [...watched.values()]
}

/**
 * Whether several events or functions can share a selector: one predicate must tell them apart, and read their
 * arguments.
 */
const canShareSelector = (group: ReadonlyArray<Watched>): boolean => {
  const declarations = group.map(({ declaration }) => declaration)
  const { fields } = recordOfAny(declarations)
  const isReadable = ({ declaration, filters }: Watched) =>
    [...filters.values()].every(({ condition }) => typeof condition === "boolean") ||
    Object.keys(recordOf(declaration.parameters).fields).every((name) => Object.hasOwn(fields, name))
  return new Set(declarations.map(({ signature }) => signature)).size === group.length && group.every(isReadable)
}

const groupsOf = (watched: ReadonlyArray<Watched>): ReadonlyArray<ReadonlyArray<Watched>> =>
  [...Map.groupBy(watched, ({ addresses }) => [...addresses].toSorted().join()).values()].flatMap((atSameAddresses) => {
    const groups: Array<Array<Watched>> = []
    for (const one of atSameAddresses) {
      const group = groups.find((members) => canShareSelector([...members, one]))
      if (group === undefined) groups.push([one])
      else group.push(one)
    }
    return groups
  })

const oneOrAll = (values: ReadonlyArray<string>) => (values.length === 1 ? values[0] : values)

const selectionOf = (kind: ItemKind, group: ReadonlyArray<Watched>, ofTransaction: Filter): Selection => {
  const declarations = group.map(({ declaration }) => declaration)
  const key = new Set(declarations.map(({ name }) => name)).size === group.length ? "name" : "signature"
  const own = group.map(({ filters }) => joined(any, [...filters.values()]))
  const isPlain = group.length === 1 || own.every(({ condition }) => condition === true)
  const guarded = own.map((one, i) =>
    joined(all, [filter(isPlain || `${key} == ${quote(declarations[i]![key])}`), one]),
  )
  return {
    role: kind === "event" ? "events" : "calls",
    selector: {
      kind: kind === "event" ? "event" : "call",
      address: oneOrAll([...group[0]!.addresses]),
      [kind]: oneOrAll(declarations.map(({ text }) => text)),
    },
    ...joined(all, [joined(any, guarded), ofTransaction]),
    declarations,
  }
}

export const decodesArguments = ({ match_conditions: conditions }: Monitor): boolean =>
  (conditions?.events?.length ?? 0) + (conditions?.functions?.length ?? 0) > 0

/** The selections of a monitor with conditions on events or functions. */
export const decodingSelections = (
  monitor: Monitor,
  contracts: ReadonlyArray<Contract>,
  findings: Findings,
): ReadonlyArray<Selection> => {
  const used = new Set<string>()
  const selections = (["event", "function"] as const).flatMap((kind) => {
    const watched = watchedOf(kind, monitor, contracts, findings)
    for (const { addresses } of watched) for (const address of addresses) used.add(address)
    const ofTransaction = transactionFilter(monitor, kind === "event", findings)
    return groupsOf(watched).map((group) => selectionOf(kind, group, ofTransaction))
  })
  for (const { path } of contracts.filter(({ address }) => !used.has(address)))
    findings.notes.add(`${path} is left out: it has no contract_spec with one of the events or functions.`)
  return selections
}

/** The selections of transactions that a list's members send, receive or log in. No transaction is in two of them. */
export const involvingSelections = (monitor: Monitor, list: string, findings: Findings): ReadonlyArray<Selection> => {
  const lacks = (field: string) => any([`!has(${field})`, `!(${field} in list('${list}'))`])
  const ofTransaction = transactionFilter(monitor, false, findings)
  const isOnlyLogged = filter(all([lacks("transaction.from"), lacks("transaction.to")]), "transaction")
  return [
    { role: "sent", selector: { kind: "transaction", from: { list } }, ...ofTransaction, declarations: [] },
    {
      role: "received",
      selector: { kind: "transaction", to: { list } },
      ...joined(all, [filter(lacks("from")), ofTransaction]),
      declarations: [],
    },
    {
      role: "logged",
      selector: { kind: "event", address: { list }, event: "*" },
      ...joined(all, [transactionFilter(monitor, true, findings), isOnlyLogged]),
      declarations: [],
    },
  ]
}
