// npm run test:setup
// Lists the programs that the tests outside `npm test` need, and installs the missing ones.
import { execFileSync } from "node:child_process"
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { provideBitcoind } from "./bitcoind-program.ts"
import {
  findProgram,
  howToInstall,
  INSTALL_FOLDER,
  isRoot,
  type NpmPackage,
  postgresProgram,
  type Program,
  PROGRAMS,
  specifiersOf,
} from "./programs.ts"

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

/** Puts a package's own files into an empty folder, where `npm install` would. That command cannot leave out dependencies. */
const unpack = (npmScript: string, { name, version }: NpmPackage, prefix: string): void => {
  run(process.execPath, npmScript, "pack", "--loglevel=error", "--pack-destination", prefix, `${name}@${version}`)
  const archive = join(prefix, readdirSync(prefix)[0]!)
  const folder = join(prefix, "node_modules", name)
  mkdirSync(folder, { recursive: true })
  run("tar", "-xzf", archive, "-C", folder, "--strip-components=1")
  rmSync(archive)
}

/**
 * Installs a package into a temporary folder and then renames that, so that an interrupted installation is never found.
 */
const installWithNpm = (npmScript: string, npm: NpmPackage): void => {
  const { prefix } = npm
  const temporary = `${prefix}.${process.pid}`
  mkdirSync(temporary, { recursive: true })
  try {
    const flags = ["--prefix", temporary, "--include=optional", "--ignore-scripts", "--no-audit", "--no-fund"]
    if (npm.isBare) unpack(npmScript, npm, temporary)
    else run(process.execPath, npmScript, "install", ...flags, ...specifiersOf(npm))
    rmSync(prefix, { recursive: true, force: true })
    renameSync(temporary, prefix)
  } finally {
    rmSync(temporary, { recursive: true, force: true })
  }
}

interface Installer {
  readonly description: string
  readonly install: () => void
}

/** The installers that this machine has for a program. micromamba is first because it changes only one folder. */
function* installers({ apt, conda, npm }: Program): Generator<Installer> {
  const npmScript = process.env["npm_execpath"]
  if (npm && npmScript)
    yield {
      description: `npm (${npm.name}@${npm.version}, into ${npm.prefix})`,
      install: () => installWithNpm(npmScript, npm),
    }
  const micromamba = findProgram("micromamba", { commands: ["micromamba"] })
  if (conda && micromamba) {
    const prefix = join(INSTALL_FOLDER, conda.replace("=", "-"))
    const channel = ["--override-channels", "--channel", "conda-forge"]
    yield {
      description: `micromamba (${conda}, into ${prefix})`,
      install: () => run(micromamba, "create", "--yes", "--prefix", prefix, ...channel, conda),
    }
  }
  const aptGet = findProgram("apt-get", { commands: ["apt-get"] })
  if (apt && aptGet && isRoot) yield { description: `apt-get (${apt})`, install: () => installWithApt(aptGet, apt) }
}

const planFor = (name: string, program: Program): string => {
  const path = findProgram(name, program)
  if (path !== undefined) return `found at ${path}`
  const ways = Array.from(installers(program), ({ description }) => description)
  return ways.length > 0
    ? `will be installed with ${ways.join(", or else ")}`
    : "missing, and you must install it yourself"
}

/** Returns whether the program is there afterwards. */
const provide = (name: string, program: Program): boolean => {
  const isFound = () => findProgram(name, program) !== undefined
  for (const { description, install } of installers(program)) {
    if (isFound()) return true
    console.log(`Installing ${name} with ${description}.`)
    try {
      install()
    } catch (error) {
      console.log((error as Error).message.trim())
    }
  }
  return isFound()
}

/** Lists the programs, and then installs the missing ones. Returns the exit code. */
export const installPrograms = (programs: Readonly<Record<string, Program>>): number => {
  const all = Object.entries(programs)
  console.log("The extended and slow suites need these programs:")
  for (const [name, program] of all) console.log(`  ${name}: ${planFor(name, program)}`)
  const missing = all.filter(([name, program]) => !provide(name, program))
  for (const [name, program] of missing) console.log(howToInstall(name, program))
  if (missing.length > 0) return 1
  console.log("All programs are installed.")
  return 0
}

if (import.meta.main) {
  const { postgres: _, ...others } = PROGRAMS
  const versions = ["15", "18", process.env["BLOCKWATCHER_TEST_POSTGRES_VERSION"]].filter(Boolean)
  const servers = versions.map((version) => [`postgres-${version}`, postgresProgram(version)])
  process.exitCode = installPrograms({ ...Object.fromEntries(servers), ...others })
  provideBitcoind()
}
