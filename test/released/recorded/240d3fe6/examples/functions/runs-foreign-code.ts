import { evmFunction } from "blockwatcher/plugins/evm-rpc"

/** MultiSend and MultiSendCallOnly 1.4.1. Add the deployments that your Safe uses, in lower case. */
const BATCHERS = new Set(["0x38869bf66a61cf6bdb996a6ae40d5853fd43b526", "0x9641d764fc13c8b624c04430c7356c1c7c8102e2"])

const hexAt = (bytes: Buffer, at: number, size: number) => `0x${bytes.toString("hex", at, at + size)}`
const numberAt = (bytes: Buffer, at: number) => Number(hexAt(bytes, at, 32))

/** Whether a delegate call runs any code but MultiSend's. A batch that is malformed could, so it counts too. */
const isForeign = (to: string, data: Buffer): boolean => {
  // The selector of multiSend(bytes), the usual offset of its argument, and then its length.
  if (!BATCHERS.has(to) || hexAt(data, 0, 4) !== "0x8d80ff0a" || numberAt(data, 4) !== 32) return true
  for (let rest = data.subarray(68, 68 + numberAt(data, 36)); rest.length > 0;) {
    // An entry has an operation (1 byte), a receiver (20), a value (32), the length of its data (32), and the data.
    const end = 85 + numberAt(rest, 53)
    if (rest.length < 85 || rest.length < end) return true
    if (rest[0] !== 0 && isForeign(hexAt(rest, 1, 20), rest.subarray(85, end))) return true
    rest = rest.subarray(end)
  }
  return false
}

export default evmFunction({
  signature: "function runsForeignCode(address to, bytes data) returns (bool)",
  run: async ([to, data]) => isForeign(to.toLowerCase(), Buffer.from(data.slice(2), "hex")),
})
