import { join } from "node:path"
import { Effect } from "effect"
import { parseAbi } from "viem"
import { BIN, launchNode, temporaryFolder, writeFiles } from "../../../support/process.ts"

export const run = Effect.fnUntraced(function* (
  cwd: string,
  args: ReadonlyArray<string>,
  env: Readonly<Record<string, string>> = {},
) {
  const { ended, output } = yield* launchNode([BIN, ...args], { cwd, env })
  const code = yield* ended
  return { code, text: output.stdout + output.stderr }
})

/** Writes the files of a config folder, and imports their project to `out`. */
export const imported = Effect.fnUntraced(function* (files: Readonly<Record<string, unknown>>) {
  const folder = yield* temporaryFolder
  yield* writeFiles(join(folder, "project/config"), files)
  const result = yield* run(folder, ["import", "openzeppelin-monitor", "project", "--out", "out"])
  return { ...result, folder, out: join(folder, "out") }
})

export const plain = (value: string) => ({ type: "plain", value })

export const network = (slug: string, url: string, rest: object = {}) => ({
  network_type: "EVM",
  slug,
  chain_id: 31337,
  rpc_urls: [{ type_: "rpc", url: plain(url), weight: 100 }],
  confirmation_blocks: 0,
  ...rest,
})

export const ABI = parseAbi([
  "event Paid(address indexed payer, address indexed payee, uint256 amount)",
  "event Noted(string note, bool urgent, int32 change, bytes4 tag)",
  "event Batch(uint256[] ids, (string user, uint8 level, address[] keys)[] crew)",
  "event Moved((uint256 id, string city) place, string amount, uint8 loop)",
  "event Tagged(string indexed label)",
  "function pay(address payee, uint256 amount)",
  "function close(uint256, bool)",
])

export const PAID = "Paid(address,address,uint256)"
export const NOTED = "Noted(string,bool,int32,bytes4)"
export const BATCH = "Batch(uint256[],(string,uint8,address[])[])"
export const MOVED = "Moved((uint256,string),string,uint8)"
export const PAY = "pay(address,uint256)"
