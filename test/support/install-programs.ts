import { execFileSync } from "node:child_process"
import { existsSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { findProgram, howToInstall, INSTALL_FOLDER, isRoot, type Program, PROGRAMS, settingOf } from "./programs.ts"

const PLAYWRIGHT = join(import.meta.dirname, "../../node_modules/playwright-core/cli.js")

/** Debian starts the service of a new package unless this script exits with 101. */
const SERVICE_POLICY = "/usr/sbin/policy-rc.d"

const run = (command: string, ...args: ReadonlyArray<string>): void => {
  execFileSync(command, args, {
    stdio: ["ignore", "ignore", "pipe"],
    env: { ...process.env, DEBIAN_FRONTEND: "noninteractive" },
  })
}

let isAptUpdated = false

const installWithApt = (aptGet: string, name: string): void => {
  if (!isAptUpdated) run(aptGet, "update")
  isAptUpdated = true
  const hasPolicy = existsSync(SERVICE_POLICY)
  // The policy lapses with this process, in case that is killed before it removes the file.
  if (!hasPolicy)
    writeFileSync(SERVICE_POLICY, `#!/bin/sh\n[ ! -d /proc/${process.pid} ] || exit 101\n`, { mode: 0o755 })
  try {
    run(aptGet, "install", "--yes", "--no-install-recommends", "-o", "DPkg::Lock::Timeout=300", name)
  } finally {
    if (!hasPolicy) rmSync(SERVICE_POLICY)
  }
}

/** The installers that this machine has for a program. micromamba is first because it changes only one folder. */
function* installers({ apt, conda, playwright }: Program): Generator<readonly [string, () => void]> {
  const micromamba = findProgram("micromamba", { commands: ["micromamba"] })
  if (conda && micromamba) {
    const prefix = join(INSTALL_FOLDER, conda.replace("=", "-"))
    const channel = ["--override-channels", "--channel", "conda-forge"]
    yield ["micromamba", () => run(micromamba, "create", "--yes", "--prefix", prefix, ...channel, conda)]
  }
  const aptGet = findProgram("apt-get", { commands: ["apt-get"] })
  if (apt && aptGet && isRoot) yield ["apt-get", () => installWithApt(aptGet, apt)]
  if (playwright) yield ["playwright", () => run(process.execPath, PLAYWRIGHT, "install", playwright)]
}

const install = (name: string, program: Program): string | undefined => {
  for (const [installer, runInstaller] of installers(program)) {
    console.warn(`The tests need ${name}. Installing it with ${installer}.`)
    try {
      runInstaller()
    } catch (error) {
      console.warn((error as Error).message.trim())
    }
    const path = findProgram(name, program)
    if (path !== undefined) return path
  }
  return undefined
}

/** Installs the missing programs where it can, and passes all paths on to the test workers. */
export const providePrograms = (programs: Readonly<Record<string, Program>>): void => {
  const missing: Array<string> = []
  for (const [name, program] of Object.entries(programs)) {
    const path = findProgram(name, program) ?? install(name, program)
    if (path === undefined) missing.push(howToInstall(name, program))
    else process.env[settingOf(name)] = path
  }
  if (missing.length > 0 && process.env["BLOCKWATCHER_TEST_REQUIRE_PROGRAMS"]) throw new Error(missing.join("\n"))
  for (const line of missing) console.warn(`Skipping some tests, because ${line}`)
}

/** Vitest's global setup. */
export const setup = (): void => providePrograms(PROGRAMS)
