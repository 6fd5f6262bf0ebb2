/*
 * Finds or unpacks a `bitcoind` for the slow suite.
 *
 * Unlike the programs of programs.ts, it is optional. Debian has one only in its suite `sid`, which changes every day,
 * so no check may fail because it cannot be had. Its tests are skipped instead.
 */
import { execFileSync, spawnSync } from "node:child_process"
import { globSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { findProgram, INSTALL_FOLDER, settingOf } from "./programs.ts"

const OLDEST_VERSION = 29

const PACKAGE = "bitcoin-knots"
const DEFAULT_MIRROR = "http://deb.debian.org/debian"
const KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"

/** The longest time for all steps of the download together. They usually take half a minute. */
const DOWNLOAD_LIMIT_MS = 180_000

export interface BitcoindProgram {
  readonly path: string
  /** Bitcoin Knots has options that Bitcoin Core refuses. */
  readonly isKnots: boolean
}

/** Asks an executable for its version. Returns undefined if it does not run, or is too old. */
const examine = (path: string): BitcoindProgram | undefined => {
  // Even `-version` creates the data folder, which is in the user's home by default.
  const folder = mkdtempSync(join(tmpdir(), "blockwatcher-bitcoind-"))
  const { stdout } = spawnSync(path, [`-datadir=${folder}`, "-version"], { encoding: "utf8", timeout: 60_000 })
  rmSync(folder, { recursive: true, force: true })
  const [, name, major] = /^Bitcoin (\w+) .*version v(\d+)/.exec(stdout ?? "") ?? []
  return Number(major) >= OLDEST_VERSION ? { path, isKnots: name === "Knots" } : undefined
}

/** Returns the `bitcoind` that the tests use, or undefined if the machine has none that is new enough. */
export const findBitcoind = (): BitcoindProgram | undefined => {
  const path = findProgram("bitcoind", { commands: ["bitcoind"], choose: (paths) => paths.find(examine) })
  return path === undefined ? undefined : examine(path)
}

/** Settings that keep apt's state in one folder, and keep it from running the machine's hooks. Proxies still apply. */
const privateAptSettings = (state: string): string => `
Dir::State "${state}";
Dir::State::status "${state}/status";
Dir::Cache "${state}";
Dir::Etc::SourceList "${state}/sources.list";
Dir::Etc::SourceParts "${state}/empty";
Dir::Etc::Preferences "${state}/empty/preferences";
Dir::Etc::PreferencesParts "${state}/empty";
Acquire::Languages "none";
#clear APT::Default-Release;
#clear APT::Update;
#clear DPkg;
`

/** A script that starts the node through its own loader, because it needs a newer C library than the machine has. */
const launcher = (loader: string): string => `#!/bin/sh
root="\${0%/*}/../root"
exec "$root/${loader}" --library-path "$root/${dirname(loader)}" "$root/usr/bin/bitcoind" "$@"
`

/**
 * Unpacks Debian's Bitcoin Knots and all its libraries into a folder, and installs nothing. The folder gets its name
 * only once the node runs, so an interrupted download is never found.
 */
const unpackKnots = (folder: string, limitMs: number): void => {
  const deadline = Date.now() + limitMs
  const run = (command: string, ...args: ReadonlyArray<string>): string =>
    execFileSync(command, args, {
      encoding: "utf8",
      stdio: ["ignore", "pipe", "pipe"],
      timeout: Math.max(1, deadline - Date.now()),
      killSignal: "SIGKILL",
    })
  const work = `${folder}.${process.pid}`
  const [state, unpacked] = [join(work, "apt"), join(work, "unpacked")]
  try {
    for (const part of ["apt/lists/partial", "apt/archives/partial", "apt/empty", "unpacked/bin"])
      mkdirSync(join(work, part), { recursive: true })
    const [mirror] = run("apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian").split("\n")
    writeFileSync(join(state, "sources.list"), `deb [signed-by=${KEYRING}] ${mirror || DEFAULT_MIRROR} sid main\n`)
    // To apt, an empty status means that no library is installed, so it downloads them all.
    writeFileSync(join(state, "status"), "")
    writeFileSync(join(state, "apt.conf"), privateAptSettings(state))
    const apt = ["--config-file", join(state, "apt.conf")]
    run("apt-get", ...apt, "update", "--error-on=any")
    run("apt-get", ...apt, "install", "--download-only", "--yes", "--no-install-recommends", PACKAGE)

    const root = join(unpacked, "root")
    for (const archive of globSync(join(state, "archives/*.deb"))) run("dpkg-deb", "--extract", archive, root)
    const [loader] = globSync("usr/lib/*/ld-linux*", { cwd: root })
    if (loader === undefined) throw new Error("its packages hold no ld-linux")
    const program = join(unpacked, "bin/bitcoind")
    writeFileSync(program, launcher(loader), { mode: 0o755 })
    if (examine(program) === undefined) throw new Error("its bitcoind does not run on this machine")
    rmSync(folder, { recursive: true, force: true })
    renameSync(unpacked, folder)
  } finally {
    rmSync(work, { recursive: true, force: true })
  }
}

/** The part of `test:setup` for `bitcoind`. If none can be had within `limitMs`, it says why and returns. */
export const provideBitcoind = (folder = join(INSTALL_FOLDER, PACKAGE), limitMs = DOWNLOAD_LIMIT_MS): void => {
  const found = findBitcoind()
  if (found !== undefined) return console.log(`The optional bitcoind was found at ${found.path}.`)
  console.log(`Unpacking the optional bitcoind from Debian's ${PACKAGE} (sid) into ${folder}.`)
  try {
    unpackKnots(folder, limitMs)
  } catch (error) {
    console.log(`That failed: ${(error as Error).message.trim()}`)
    console.log(
      "The slow suite will skip its tests of bitcoind. To run them, put a bitcoind of version " +
        `${OLDEST_VERSION} or later on PATH, or set ${settingOf("bitcoind")} to its path.`,
    )
  }
}
