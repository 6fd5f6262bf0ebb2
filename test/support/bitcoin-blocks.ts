/* Makes raw blocks in the formats of Bitcoin, Litecoin and Dogecoin, without the source's code. */
import { hash } from "node:crypto"

const sha256d = (bytes: Buffer): Buffer => hash("sha256", hash("sha256", bytes, "buffer"), "buffer")

const shown = (bytes: Buffer): string => Buffer.from(bytes.toReversed()).toString("hex")

const uint32 = (value: number): Buffer => Buffer.from(Uint32Array.of(value).buffer)

const count = (value: number): Buffer =>
  value < 0xfd ? Buffer.of(value) : Buffer.concat([Buffer.of(0xfd), uint32(value).subarray(0, 2)])

const sized = (bytes: Buffer): Buffer => Buffer.concat([count(bytes.length), bytes])

const bytesOf = (seed: string, length: number): Buffer => Buffer.alloc(length, hash("sha256", seed, "buffer"))

/** The scripts of each kind of address, as hex. The same number gives the same script. */
export const SCRIPTS = {
  key: (n: number) => `76a914${bytesOf(`${n}`, 20).toString("hex")}88ac`,
  script: (n: number) => `a914${bytesOf(`${n}`, 20).toString("hex")}87`,
  segwit: (n: number) => `0014${bytesOf(`${n}`, 20).toString("hex")}`,
  taproot: (n: number) => `5120${bytesOf(`${n}`, 32).toString("hex")}`,
}

export type Payment = readonly [script: string, value: bigint]

export interface MadeTransaction {
  readonly txid: string
  readonly bytes: Buffer
}

const outputsOf = (payments: ReadonlyArray<Payment>) =>
  payments.flatMap(([script, value]) => [
    Buffer.from(BigUint64Array.of(value).buffer),
    sized(Buffer.from(script, "hex")),
  ])

/** @param name makes its input, and so its txid, unique */
export const makeTransaction = (
  name: string,
  payments: ReadonlyArray<Payment>,
  form: "legacy" | "witness" | "coinbase" | "mweb" = "witness",
): MadeTransaction => {
  const spent = form === "coinbase" ? [Buffer.alloc(32), uint32(0xff_ff_ff_ff)] : [bytesOf(name, 32), uint32(0)]
  const body = Buffer.concat([
    count(1),
    ...spent,
    sized(bytesOf(name, 23)),
    uint32(0),
    count(payments.length),
    ...outputsOf(payments),
  ])
  const plain = Buffer.concat([uint32(2), body, uint32(0)])
  const extended = (flag: number, ...rest: ReadonlyArray<Buffer>) =>
    Buffer.concat([uint32(2), Buffer.of(0, flag), body, ...rest, uint32(0)])
  const txid = shown(sha256d(plain))
  if (form === "witness")
    return { txid, bytes: extended(1, count(2), sized(bytesOf(name, 72)), sized(bytesOf(name, 250))) }
  return { txid, bytes: form === "mweb" ? extended(8, Buffer.of(0)) : plain }
}

/** A key, and the script of its SegWit address. */
export const keyOf = (n: number) => {
  const key = Buffer.concat([Buffer.of(2), bytesOf(`key ${n}`, 32)])
  return { key, script: `0014${hash("ripemd160", hash("sha256", key, "buffer"))}` }
}

/** Spends the first output of each transaction. Without a key, the witnesses are those of Taproot. */
export const makeSpend = (
  coins: ReadonlyArray<Pick<MadeTransaction, "txid">>,
  payments: ReadonlyArray<Payment>,
  key?: Buffer,
): MadeTransaction => {
  const inputs = coins.flatMap(({ txid }) => [unshown(txid), uint32(0), count(0), uint32(0)])
  const body = Buffer.concat([count(coins.length), ...inputs, count(payments.length), ...outputsOf(payments)])
  const items = key === undefined ? [bytesOf("signature", 64)] : [bytesOf("signature", 72), key]
  const witnesses = coins.flatMap(() => [count(items.length), ...items.map(sized)])
  return {
    txid: shown(sha256d(Buffer.concat([uint32(2), body, uint32(0)]))),
    bytes: Buffer.concat([uint32(2), Buffer.of(0, 1), body, ...witnesses, uint32(0)]),
  }
}

const rootOf = (level: ReadonlyArray<Buffer>): Buffer =>
  level.length === 1
    ? level[0]!
    : rootOf(level.flatMap((one, i) => (i % 2 === 0 ? [sha256d(Buffer.concat([one, level[i + 1] ?? one]))] : [])))

const unshown = (text: string): Buffer => Buffer.from(Buffer.from(text, "hex").toReversed())

export interface MadeBlock {
  readonly hash: string
  readonly parent: string
  readonly timestamp: number
  readonly header: string
  readonly hex: string
}

const AUXPOW = Buffer.concat([
  makeTransaction("other chain", [[SCRIPTS.key(0), 1n]], "coinbase").bytes,
  bytesOf("hash", 32),
  ...[3, 1].flatMap((length) => [count(length), bytesOf("branch", 32 * length), uint32(0)]),
  bytesOf("header", 80),
])

export const makeBlock = (
  parent: string,
  timestamp: number,
  transactions: ReadonlyArray<MadeTransaction>,
  extension?: "auxpow" | "mweb" | "blake2b",
): MadeBlock => {
  const root = rootOf(transactions.map(({ txid }) => unshown(txid)))
  const version = extension === "auxpow" ? 0x62_01_04 : extension === "blake2b" ? 0xa0_00_00_00 : 0x20_00_00_00
  const fields = [uint32(version), unshown(parent), root, uint32(timestamp), uint32(0), uint32(0)]
  const header = Buffer.concat([...fields, Buffer.alloc(extension === "blake2b" ? 84 : 0)])
  const bytes = Buffer.concat([
    header,
    extension === "auxpow" ? AUXPOW : Buffer.of(),
    count(transactions.length),
    ...transactions.map((transaction) => transaction.bytes),
    extension === "mweb" ? bytesOf("mweb", 200) : Buffer.of(),
  ])
  // Knots hashes its header in several steps. All that matters here is that the result is not Bitcoin's.
  const digest = extension === "blake2b" ? hash("blake2b512", header, "buffer").subarray(0, 32) : sha256d(header)
  return { hash: shown(digest), parent, timestamp, header: header.toString("hex"), hex: bytes.toString("hex") }
}
