import { Schema } from "effect"
import { encodeAbiParameters } from "viem/utils"
import type {
  ExtensionUse,
  FieldType,
  FindExtension,
  PeerUse,
  Problem,
  RecordType,
} from "../../../../../core/plugin/index.ts"
import { isWord, type NamedParameter, recordOf } from "../../wire/abi.ts"
import { delegateIn } from "../../wire/code.ts"
import { abiParameter } from "../../wire/decode.ts"
import { ZERO_ADDRESS } from "../../wire/values.ts"
import { Signature, Signatures } from "../items.ts"
import { elementary } from "../parameters.ts"
import { hasPlaceholder, parseArgument, type Placeholders, type ValueOf } from "./arguments.ts"
import { functionOf, type PluginFunction } from "./plugin.ts"
import { ACCOUNT_KINDS, type AccountKind, pluginRequest, type StateRequest, stateRequest } from "./request.ts"
import { parseFunction, type ReadFunction } from "./signature.ts"
import { type Decode, exactFit, outputDecoder, slotDecoder } from "./values.ts"

/**
 * A read as a selector writes it. It is one struct instead of a union, so that an error can name the key that is
 * missing or does not belong.
 */
const WrittenRead = Schema.Struct({
  address: Schema.optionalKey(Schema.String).annotateKey({ description: "The contract to call." }),
  function: Schema.optionalKey(Signature).annotateKey({
    description:
      "The signature of the function to call. Without view or pure it costs a call of its own, so omit those only if the result depends on the caller.",
  }),
  plugin: Schema.optionalKey(Schema.String).annotateKey({
    description: "The name of your own function, which a plugin defines with evmFunction.",
  }),
  args: Schema.optionalKey(Schema.Array(Schema.Unknown)).annotateKey({ description: "The call's arguments." }),
  balance: Schema.optionalKey(Schema.String).annotateKey({ description: "The address whose balance is read." }),
  code: Schema.optionalKey(Schema.String).annotateKey({
    description: "The address whose code is measured, in bytes. A plain account has 0, or 23 under EIP-7702.",
  }),
  nonce: Schema.optionalKey(Schema.String).annotateKey({
    description:
      "The address whose nonce is read. A contract's nonce starts at 1, and counts the contracts that it creates.",
  }),
  delegate: Schema.optionalKey(Schema.String).annotateKey({
    description: "The account whose EIP-7702 delegate is read. Without one, it is the zero address.",
  }),
  storage: Schema.optionalKey(Schema.String).annotateKey({ description: "The contract whose storage is read." }),
  slot: Schema.optionalKey(Schema.Union([Schema.String, Schema.Finite])).annotateKey({
    description: "The storage slot.",
  }),
  type: Schema.optionalKey(Schema.String).annotateKey({
    description:
      "The type of the slot's value; bytes32 by default. A shorter type, such as address, takes the low bytes.",
  }),
  blocks_ago: Schema.optionalKey(Schema.Finite).annotateKey({ description: "Reads this many blocks earlier." }),
  network: Schema.optionalKey(Schema.String).annotateKey({
    description: "Reads another network, at its last block at or before this block's time.",
  }),
  decimals: Schema.optionalKey(Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 255 }))).annotateKey({
    description: "Messages divide the value by ten to this power. Predicates and sinks get it whole.",
  }),
  unit: Schema.optionalKey(Schema.String.check(Schema.isMaxLength(40))).annotateKey({
    description: "What messages write after the value, such as USDC.",
  }),
})
type WrittenRead = typeof WrittenRead.Type

/** Reads by name. Each is the result of a function, a balance, the size of code, a nonce or a storage slot. */
export const Reads = Schema.Record(
  Schema.String,
  Schema.Struct({
    ...WrittenRead.fields,
    optional: Schema.optionalKey(Schema.Boolean).annotateKey({
      description: "If no node answers it at the first attempt, it is null, and the event is no dead letter.",
    }),
  }),
)
export type Reads = typeof Reads.Type

/** The reads of a `state` selector, by name. */
export const SampledReads = Schema.Record(
  Schema.String,
  Schema.Struct({
    ...WrittenRead.fields,
    announced_by: Schema.optionalKey(Signatures).annotateKey({
      description: "The events that its contract logs for a change. The field announced tells whether it did.",
    }),
    trusted: Schema.optionalKey(Schema.Union([Schema.String, Schema.Array(Schema.String)])).annotateKey({
      description: "For a balance, with window: what is sent to these addresses does not count as a fall.",
    }),
    optional: Schema.optionalKey(Schema.Boolean).annotateKey({
      description:
        "It only informs the predicate. It is null if no node answers it in time, and no message is about it.",
    }),
  }),
)

export const BALANCE_OF = "0x70a08231"

/** A parsed read. */
export interface Read {
  readonly name: string
  readonly kind: StateRequest["kind"]
  readonly type: FieldType
  /** The address that is read: in lower case, or a placeholder with its `$`. Empty with a `plugin`. */
  readonly address: string
  readonly plugin: PluginFunction | undefined
  /** The address or placeholder whose coin or tokens the read counts; null unless it reads a balance. */
  readonly holder: string | null
  readonly isOptional: boolean
  /** The decimals with which messages show the value, in `unit`. */
  readonly decimals: number | undefined
  readonly unit: string | undefined
  /** The network that is read; null for the monitor's own. */
  readonly network: string | null
  /** The first four bytes of the call; null unless it calls a contract's function. */
  readonly selector4: string | null
  /** Whether its arguments or slot have no placeholder. */
  readonly hasFixedData: boolean
  /** Fills in the placeholders, or says which value does not fit. */
  readonly request: (valueOf: ValueOf) => StateRequest | { readonly problem: string }
  readonly decode: Decode
  /** False for an answer that decodes, but looks like that of another type. */
  readonly fitsExactly: (answer: string) => boolean
}

/** The largest `blocks_ago`. Full nodes keep the state of about 128 blocks. */
const MAX_BLOCKS_AGO = 100

/** The most other networks that one monitor may read. An event waits for each of them. */
const MAX_NETWORKS = 16

const KEYS = {
  function: ["address", "function", "args"],
  plugin: ["plugin", "args"],
  balance: ["balance"],
  code: ["code"],
  nonce: ["nonce"],
  delegate: ["delegate"],
  storage: ["storage", "slot", "type"],
}

/** What differs between the kinds of reads. */
interface Form {
  readonly kind: StateRequest["kind"]
  readonly selector4?: string
  readonly plugin?: PluginFunction
  readonly outputs: ReadonlyArray<NamedParameter>
  readonly decode: Decode
  readonly data: (valueOf: ValueOf, misfits: Array<Problem>) => string
}

type ParseForm = (
  path: string,
  read: WrittenRead,
  placeholders: Placeholders,
  problems: Array<Problem>,
  find: FindExtension,
) => Form | null

export const parameter = (type: string, components: ReadonlyArray<NamedParameter> = []): NamedParameter => ({
  name: "value",
  type,
  indexed: false,
  components,
})

const accountForm =
  (kind: AccountKind): ParseForm =>
  () => ({ kind, outputs: [parameter("uint256")], decode: slotDecoder("uint256"), data: () => "" })

const callForm = (
  { selector4, inputs, outputs }: ReadFunction,
  path: string,
  read: WrittenRead,
  placeholders: Placeholders,
  problems: Array<Problem>,
): Form => {
  const args = parseArgument(`${path}.args`, parameter("tuple", inputs), read.args ?? [], placeholders, problems)
  const abi = inputs.map(abiParameter)
  return {
    kind: "call",
    outputs,
    decode: outputDecoder(outputs),
    data: (valueOf, misfits) => {
      const values = args(valueOf, misfits) as ReadonlyArray<unknown>
      return misfits.length > 0 ? "" : selector4 + encodeAbiParameters(abi, values).slice(2)
    },
  }
}

const FORMS: Record<keyof typeof KEYS, ParseForm> = {
  function: (path, read, placeholders, problems) => {
    const parsed = parseFunction(`${path}.function`, read.function!, problems)
    if (parsed === null) return null
    const { selector4, isView } = parsed
    return { ...callForm(parsed, path, read, placeholders, problems), kind: isView ? "view" : "call", selector4 }
  },
  plugin: (path, read, placeholders, problems, find) => {
    const found = find(read.plugin!)
    const plugin = "reason" in found ? found.reason : functionOf(found)
    if (typeof plugin !== "string") return { ...callForm(plugin, path, read, placeholders, problems), plugin }
    problems.push({ path: `${path}.plugin`, message: plugin })
    return null
  },
  balance: accountForm("balance"),
  code: accountForm("code"),
  nonce: accountForm("nonce"),
  delegate: () => ({
    kind: "delegate",
    outputs: [parameter("address")],
    decode: (word) => (word === null ? null : (delegateIn(`0x${word.slice(-46)}`) ?? ZERO_ADDRESS)),
    data: () => "",
  }),
  storage: (path, read, placeholders, problems) => {
    const isHash = typeof read.slot === "string" && placeholders.get(read.slot.slice(1))?.kind === "bytes"
    const slot = parseArgument(
      `${path}.slot`,
      parameter(isHash ? "bytes32" : "uint256"),
      read.slot,
      placeholders,
      problems,
    )
    const type = elementary(read.type ?? "bytes32")
    if (type === null || !isWord(type)) {
      const message = `'${read.type}' does not fit one slot; expected a type such as address, bool, uint256 or bytes32`
      problems.push({ path: `${path}.type`, message })
      return null
    }
    return {
      kind: "storage",
      outputs: [parameter(type)],
      decode: slotDecoder(type),
      data: (valueOf, misfits) => {
        const position = slot(valueOf, misfits) as bigint | string
        return misfits.length > 0 ? "" : `0x${BigInt(position).toString(16).padStart(64, "0")}`
      },
    }
  },
}

/** Checks that a name in `reads` or `logs` can be a field's name. */
export const nameProblems = (path: string, name: string): ReadonlyArray<Problem> =>
  /^[A-Za-z]\w*$/.test(name)
    ? []
    : [{ path, message: "a name must begin with a letter, followed by letters, digits or _" }]

const canonical = (address: string): string => (address.startsWith("$") ? address : address.toLowerCase())

const parseRead = (
  name: string,
  read: Reads[string],
  placeholders: Placeholders,
  problems: Array<Problem>,
  find: FindExtension,
): Read | null => {
  const path = `reads.${name}`
  problems.push(...nameProblems(path, name))
  const kind = (["plugin", "function", ...ACCOUNT_KINDS, "storage"] as const).find((key) => read[key] !== undefined)
  if (kind === undefined) {
    problems.push({
      path,
      message:
        "expected address and function, or balance, or code, or nonce, or delegate, or storage and slot, or plugin",
    })
    return null
  }
  const { blocks_ago: blocksAgo = 0, network = null, decimals, unit } = read
  if (!Number.isInteger(blocksAgo) || blocksAgo < 0 || blocksAgo > MAX_BLOCKS_AGO) {
    const message = `expected a whole number from 0 to ${MAX_BLOCKS_AGO}, but found ${blocksAgo}`
    problems.push({ path: `${path}.blocks_ago`, message })
  }
  for (const key of Object.keys(read))
    if (!KEYS[kind].includes(key) && Object.values(KEYS).flat().includes(key))
      problems.push({ path: `${path}.${key}`, message: `cannot be combined with ${kind}; leave it out` })
  const target = kind === "function" ? "address" : kind
  const address =
    kind === "plugin"
      ? () => ""
      : parseArgument(`${path}.${target}`, parameter("address"), read[target], placeholders, problems)
  const form = FORMS[kind](path, read, placeholders, problems, find)
  if (form === null) return null
  const record = recordOf(form.outputs)
  const { selector4 = null, plugin } = form
  const holder = selector4 === BALANCE_OF ? read.args?.[0] : read.balance
  return {
    name,
    kind: form.kind,
    address: plugin ? "" : canonical(read[target] ?? ""),
    plugin,
    holder: typeof holder === "string" ? canonical(holder) : null,
    isOptional: read.optional === true,
    decimals,
    unit: unit?.trim() || undefined,
    network,
    selector4,
    hasFixedData: !hasPlaceholder([read.args, read.slot]),
    fitsExactly: selector4 === null ? () => true : exactFit(form.outputs),
    type: { ...(form.outputs.length === 1 ? record.fields[form.outputs[0]!.name]! : record), optional: true },
    decode: form.decode,
    request: (valueOf) => {
      const misfits: Array<Problem> = []
      const to = address(valueOf, misfits) as string
      const data = form.data(valueOf, misfits)
      const request = plugin
        ? pluginRequest(plugin, data, blocksAgo, network)
        : stateRequest(form.kind, to, data, blocksAgo, network)
      return misfits.length === 0 ? request : { problem: `${misfits[0]!.path}: ${misfits[0]!.message}` }
    },
  }
}

/** Parses the `reads` of a selector, and adds errors to `problems`. */
export const parseReads = (
  written: Reads,
  placeholders: Placeholders,
  problems: Array<Problem>,
  find: FindExtension,
): ReadonlyArray<Read> => {
  const { size } = new Set(peersOf(written).map(({ network }) => network))
  if (size > MAX_NETWORKS) {
    const message = `name ${size} other networks, but the limit is ${MAX_NETWORKS}; split the monitor`
    problems.push({ path: "reads", message })
  }
  return Object.entries(written).flatMap(([name, read]) => parseRead(name, read, placeholders, problems, find) ?? [])
}

/** The other networks that reads name. */
export const peersOf = (written: Reads = {}): ReadonlyArray<PeerUse> =>
  Object.entries(written).flatMap(([name, { network }]) =>
    network === undefined ? [] : [{ network, path: `reads.${name}.network` }],
  )

/** The plugins that reads name. */
export const pluginsOf = (written: Reads = {}, prefix = "reads."): ReadonlyArray<ExtensionUse> =>
  Object.entries(written).flatMap(([name, { plugin, args = [] }]) =>
    plugin === undefined ? [] : [{ name: plugin, path: `${prefix}${name}.plugin`, hasArguments: args.length > 0 }],
  )

/** The paths of the keys that only affect messages. */
export const wordingKeysOf = (written: Reads = {}): ReadonlyArray<string> =>
  Object.entries(written).flatMap(([name, read]) =>
    ["decimals", "unit"].filter((key) => key in read).map((key) => `reads.${name}.${key}`),
  )

/** The type of the field `reads`. */
export const readsType = (reads: ReadonlyArray<Read>): RecordType => ({
  kind: "record",
  fields: Object.fromEntries(reads.map(({ name, type }) => [name, type])),
})
