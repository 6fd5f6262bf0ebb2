import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { assert, beforeEach, describe, it, vi } from "vitest"
import { findBitcoind, provideBitcoind } from "../support/bitcoind-program.ts"

let folder: string
let printed: Array<string>

const script = (name: string, text: string): string => {
  writeFileSync(join(folder, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 })
  return join(folder, name)
}

const useBitcoind = (version: string) => vi.stubEnv("BLOCKWATCHER_TEST_BITCOIND", script("own", `echo "${version}"`))

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "blockwatcher-programs-"))
  printed = []
  const log = vi.spyOn(console, "log").mockImplementation((line) => printed.push(line))
  vi.stubEnv("PATH", `${folder}:${process.env["PATH"]}`)
  return () => {
    log.mockRestore()
    vi.unstubAllEnvs()
    rmSync(folder, { recursive: true })
  }
})

describe("the optional bitcoind", () => {
  it.each([
    ["Bitcoin Core version v28.1.0", undefined],
    ["Bitcoin Core daemon version v30.0.0 bitcoind", false],
    ["Bitcoin Knots daemon version v29.4.3.knots20260508", true],
  ])("must have version 29 or later: %s", (version, isKnots) => {
    useBitcoind(version)
    assert.strictEqual(findBitcoind()?.isKnots, isKnots)
  })

  it.each([
    ["fails", "echo 'no Release file' >&2; exit 100", 60_000, /no Release file/],
    ["hangs", "exec sleep 600", 100, /ETIMEDOUT/],
  ])("is given up by test:setup if apt %s, which leaves no files", (_, aptGet, limitMs, reason) => {
    useBitcoind("Bitcoin Core version v28.1.0")
    script("apt-get", aptGet)
    provideBitcoind(join(folder, "knots"), limitMs)
    assert.match(printed.at(-2)!, reason)
    assert.include(printed.at(-1), "will skip its tests of bitcoind")
    assert.sameMembers(readdirSync(folder), ["own", "apt-get"])
  })
})
