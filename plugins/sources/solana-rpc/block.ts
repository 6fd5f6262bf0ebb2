/*
 * Reduces an answer to `getBlock` to the balances that changed. Comparing balances finds a payment whichever program
 * made it, without decoding that program's instructions. Every reader here throws `MalformedAnswer`.
 *
 * `readBlock` skips failed transactions. For each of the others, it lists the accounts, including those from lookup
 * tables, and compares their SOL and tokens before and after. A token account that changes its owner or mint gives two
 * changes: the loss of all that it held, and the gain of all that it holds. If the node has not recorded a
 * transaction's outcome or token balances, `unknown` says so, because changes may then be missing.
 *
 * For example, Alice pays Bob 1 SOL with a fee of 5,000 lamports. That gives two changes of the kind `native_balance`:
 * hers falls by 1,000,005,000 lamports, and his rises by 1,000,000,000.
 */
import { Predicate } from "effect"
import { MalformedAnswer } from "../../shared/json-rpc/index.ts"
import { BASE58 } from "./address.ts"

export interface Header {
  readonly slot: number
  readonly hash: string
  /** The slot of the block before it, or −1 for the first block of the chain. */
  readonly parentSlot: number
  /** The parent's hash, or null if the node lacks the parent. Some archives do at the start of each epoch. */
  readonly parentHash: string | null
  /** How many blocks came before it. */
  readonly height: number | null
  /** In seconds since 1970. */
  readonly timestamp: number | null
}

/** What the accounts of a transaction hold, by the index of their keys. */
export interface Balances {
  /** The lamports of each account, as numbers or text. */
  readonly lamports: ReadonlyArray<unknown>
  readonly tokens: TokenBalances | null
}

export interface Transaction {
  readonly signature: string
  /** The transaction's position in the whole block, counting votes and failed transactions. */
  readonly index: number
  readonly feePayer: string
  /** The addresses that signed. The fee payer is the first. */
  readonly signers: ReadonlyArray<string>
  readonly fee: bigint
  /** The transaction's memos, in base58. */
  readonly memos: ReadonlyArray<string>
  /** The accounts that the transaction lists. Only those whose balances change are known to be addresses. */
  readonly keys: ReadonlyArray<unknown>
  readonly before: Balances
  readonly after: Balances
}

interface BalanceChange {
  readonly transaction: Transaction
  /**
   * Tells the transaction's changes of one kind apart. It is the index of the account's key, plus a multiple of
   * `MAX_ACCOUNTS` in a credit, and in the loss of an account's former owner or mint.
   */
  readonly index: number
  readonly before: bigint
  readonly after: bigint
}

export interface NativeChange extends BalanceChange {
  readonly kind: "native_balance"
  readonly address: string
}

export interface Holding {
  readonly account: string
  readonly owner: string
  readonly mint: string
  readonly decimals: number
}

export interface TokenChange extends BalanceChange, Holding {
  readonly kind: "token_balance"
  readonly ownerChanged: boolean
  /** Set if this credits plain SOL that an earlier transaction sent to the account. */
  readonly paid?: { readonly transaction: Transaction; readonly sender: string | null }
}

export type Change = NativeChange | TokenChange

export interface Block extends Header {
  /** The changes of balances, in the order of their transactions. */
  readonly changes: ReadonlyArray<Change>
  /**
   * By kind of change: a part of the block that the node has not recorded, so that `changes` may lack some of that
   * kind.
   */
  readonly unknown: { readonly [kind in Change["kind"]]?: string }
}

/** The successful transactions of a block, in order. Each has a change, because it pays a fee. */
export const transactionsOf = ({ changes }: Block): ReadonlyArray<Transaction> => [
  ...new Set(changes.map(({ transaction }) => transaction)),
]

export const lamportsAt = ({ lamports }: Balances, index: number): bigint => BigInt(`${lamports[index]}`)

export const MAX_ACCOUNTS = 256
/** The longest memo in base58. A transaction has at most 4,096 bytes. */
const MAX_MEMO_LENGTH = 5600
const NO_HASH = "1".repeat(32)
const MEMO_PROGRAMS = new Set<unknown>([
  "Memo1UhkJRfHyvLMcVucJwxXeuD728EqVDDwQDxFMNo",
  "MemoSq4gqABAXKb96qnH8TysNcWxMyWCqXgDLGmfcHr",
  "Memo4c2pN8afCj432Lb7RMVKi9PbQnnW7ewFFaV3oAH",
])

const malformed = (what: string): never => {
  throw new MalformedAnswer(`${what} is missing or malformed`)
}

export const readObject = (value: unknown, what: string): Readonly<Record<string, unknown>> =>
  Predicate.isObject(value) ? value : malformed(what)

export const readList = (value: unknown, what: string, most = Infinity): ReadonlyArray<unknown> =>
  Array.isArray(value) && value.length <= most ? value : malformed(what)

export const readCount = (value: unknown, what: string, most = Number.MAX_SAFE_INTEGER): number =>
  typeof value === "number" && Number.isInteger(value) && value >= 0 && value <= most ? value : malformed(what)

const readBase58 = (value: unknown, what: string, least: number, most: number): string =>
  typeof value === "string" && value.length >= least && value.length <= most && BASE58.test(value)
    ? value
    : malformed(what)

/**
 * Reads an address or a block's hash. It checks only the characters and the length, because decoding every address of a
 * block would take longer than all the rest.
 */
export const readAddress = (value: unknown, what: string): string => readBase58(value, what, 32, 44)

export const readSignature = (value: unknown): string => readBase58(value, "a signature", 64, 88)

/**
 * Reads an amount from a number or a string. A number above 2^53 may be rounded, and is refused: `parseExactly` makes
 * it a string.
 */
export const readAmount = (value: unknown, what: string): bigint => {
  if (typeof value !== "string") return BigInt(readCount(value, what))
  return /^\d{1,20}$/.test(value) && BigInt(value) < 2n ** 64n ? BigInt(value) : malformed(what)
}

export const readHeader = (answer: unknown, slot: number): Header => {
  const { blockhash, parentSlot, previousBlockhash, blockHeight, blockTime } = readObject(answer, "the block")
  return {
    slot,
    hash: readAddress(blockhash, "blockhash"),
    parentSlot: slot === 0 ? -1 : readCount(parentSlot, "parentSlot", slot - 1),
    parentHash: (previousBlockhash ?? NO_HASH) === NO_HASH ? null : readAddress(previousBlockhash, "previousBlockhash"),
    height: blockHeight == null ? null : readCount(blockHeight, "blockHeight"),
    timestamp: blockTime == null ? null : readCount(blockTime, "blockTime", 8e12),
  }
}

const readKeys = (own: unknown, loaded: unknown): ReadonlyArray<unknown> => {
  const keys = readList(own, "accountKeys", MAX_ACCOUNTS)
  if (loaded == null) return keys
  const { writable, readonly } = readObject(loaded, "loadedAddresses")
  return keys.concat(readList(writable, "loadedAddresses"), readList(readonly, "loadedAddresses"))
}

const readMemos = (instructions: unknown, keys: ReadonlyArray<unknown>): ReadonlyArray<string> =>
  readList(instructions, "instructions").flatMap((instruction) => {
    const { programIdIndex, data } = readObject(instruction, "an instruction")
    const program = keys[readCount(programIdIndex, "programIdIndex", keys.length - 1)]
    return MEMO_PROGRAMS.has(program) ? [readBase58(data, "a memo", 0, MAX_MEMO_LENGTH)] : []
  })

/** Reads token balances, by the index of their account. Null if the node has not recorded them, or not their owners. */
const readTokenBalances = (entries: unknown, keys: ReadonlyArray<unknown>) => {
  if (entries == null) return null
  const balances = new Map<number, Holding & { readonly amount: bigint }>()
  for (const entry of readList(entries, "the token balances")) {
    const { accountIndex, owner, mint, uiTokenAmount } = readObject(entry, "a token balance")
    if (owner == null) return null
    const index = readCount(accountIndex, "accountIndex", keys.length - 1)
    if (balances.has(index)) malformed("accountIndex")
    const { amount, decimals } = readObject(uiTokenAmount, "uiTokenAmount")
    balances.set(index, {
      account: readAddress(keys[index], "an account key"),
      owner: readAddress(owner, "a token account's owner"),
      mint: readAddress(mint, "a mint"),
      decimals: readCount(decimals, "decimals", 255),
      amount: readAmount(amount, "a token amount"),
    })
  }
  return balances
}

type TokenBalances = NonNullable<ReturnType<typeof readTokenBalances>>

const addTokenChanges = (changes: Array<Change>, transaction: Transaction, pre: TokenBalances, post: TokenBalances) => {
  for (const index of [...new Set([...pre.keys(), ...post.keys()])].toSorted((a, b) => a - b)) {
    const was = pre.get(index)
    const is = post.get(index)
    const ownerChanged = was !== undefined && is !== undefined && was.owner !== is.owner
    const add = (at: number, { account, owner, mint, decimals }: Holding, before: bigint, after: bigint) => {
      if (before === after) return
      const kind = "token_balance"
      changes.push({ kind, transaction, index: at, account, owner, ownerChanged, mint, decimals, before, after })
    }
    if (was !== undefined && is !== undefined && (ownerChanged || was.mint !== is.mint)) {
      // The account has changed hands, so one owner loses all that it held, and another gains all that it holds.
      add(MAX_ACCOUNTS + index, was, was.amount, 0n)
      add(index, is, 0n, is.amount)
    } else add(index, (is ?? was)!, was?.amount ?? 0n, is?.amount ?? 0n)
  }
}

/**
 * The changes of balances in a transaction, those of SOL first. It cannot throw for a transaction of a block that was
 * read.
 */
export const changesOf = (transaction: Transaction): ReadonlyArray<Change> => {
  const { keys } = transaction
  const { lamports: pre, tokens: preTokens } = transaction.before
  const { lamports: post, tokens: postTokens } = transaction.after
  const changes: Array<Change> = []
  for (let i = 0; i < keys.length; i++) {
    if (pre[i] === post[i] && Number.isSafeInteger(pre[i])) continue
    const before = readAmount(pre[i], "a balance")
    const after = readAmount(post[i], "a balance")
    if (before === after) continue
    const address = readAddress(keys[i], "an account key")
    changes.push({ kind: "native_balance", transaction, index: i, address, before, after })
  }
  if (preTokens !== null && postTokens !== null) addTokenChanges(changes, transaction, preTokens, postTokens)
  return changes
}

/** Reads a block. `parseBody` may have dropped logs, inner instructions, and all but the error of a failed transaction. */
export const readBlock = (answer: unknown, slot: number): Block => {
  const header = readHeader(answer, slot)
  const changes: Array<Change> = []
  const unknown: { [kind in Change["kind"]]?: string } = {}
  for (const [index, item] of readList(readObject(answer, "the block")["transactions"], "transactions").entries()) {
    const { meta: recorded, transaction: signed } = readObject(item, "a transaction")
    if (recorded == null) {
      unknown.native_balance = unknown.token_balance = `the outcome of transaction ${index}`
      continue
    }
    const meta = readObject(recorded, "meta")
    if (meta["err"] === undefined) malformed("err")
    if (meta["err"] !== null) continue
    const { signatures, message } = readObject(signed, "a transaction")
    const { accountKeys, instructions } = readObject(message, "a message")
    const keys = readKeys(accountKeys, meta["loadedAddresses"])
    const pre = readList(meta["preBalances"], "preBalances", MAX_ACCOUNTS)
    const post = readList(meta["postBalances"], "postBalances", MAX_ACCOUNTS)
    if (pre.length !== keys.length || post.length !== keys.length) malformed("an account key or its balance")
    const preTokens = readTokenBalances(meta["preTokenBalances"], keys)
    const postTokens = readTokenBalances(meta["postTokenBalances"], keys)
    const signers = readList(signatures, "signatures", MAX_ACCOUNTS).map((_, i) => readAddress(keys[i], "a signer"))
    const transaction: Transaction = {
      signature: readSignature(readList(signatures, "signatures")[0]),
      index,
      feePayer: signers[0]!,
      signers,
      fee: readAmount(meta["fee"], "fee"),
      memos: readMemos(instructions, keys),
      keys,
      before: { lamports: pre, tokens: preTokens },
      after: { lamports: post, tokens: postTokens },
    }
    changes.push(...changesOf(transaction))
    if (preTokens === null || postTokens === null) unknown.token_balance = `the token balances of transaction ${index}`
  }
  return { ...header, changes, unknown }
}
