/* The demo, for the pages that a reader follows while it runs. */
import { Effect } from "effect"
import { BIN, launchNode, newUser, temporaryFolder } from "../../support/process.ts"
import { untilPrinted } from "./program-output.ts"

/** Starts the demo on a free port, and waits for its banner. */
export const startDemo = Effect.fnUntraced(function* (env: Readonly<Record<string, string>> = {}) {
  const cwd = yield* temporaryFolder
  const demo = yield* launchNode([BIN, "devnet"], {
    cwd,
    env: { ...newUser(cwd), NO_COLOR: "1", BLOCKWATCHER_PORT: "0", ...env },
  })
  yield* untilPrinted(demo, "Try in another terminal")
  return {
    ...demo,
    apiUrl: /open (http\S+)/.exec(demo.output.stdout)![1]!,
    rpcUrl: /^ {2}devnet +(\S+)/m.exec(demo.output.stdout)![1]!,
  }
})

/** Replaces what the demo picks at random with `…`: accounts, amounts, blocks and counts. */
export const withAnyTraffic = (shown: string): string =>
  shown
    .replaceAll(/[\d,]+ DEVD from \w+ to \w+/g, "… DEVD from … to …")
    .replaceAll(/"0x\w+…"/g, '"0x…"')
    .replaceAll(/(?<="value":"|"number":|after |block )\d+/g, "…")
    .replace("1 match;", "… match…;")
