import { readdirSync } from "node:fs"
import { pathToFileURL } from "node:url"
import manifest from "../../package.json" with { type: "json" }
import { Project, root } from "./project.ts"

const PNPM = "pnpm@12.32.0"

export const OLDEST_EFFECT = manifest.peerDependencies.effect.replace("^", "")

const OLDEST_VIEM = manifest.dependencies.viem.replace("^", "")

const OLDEST_GRAPHQL = manifest.dependencies.graphql.replace("^", "")

const NPM_INSTALL = ["npm", "install", "--no-audit", "--no-fund", "--prefer-offline"] as const

/** What a project with the documented programs depends on. */
const companions = (effect: string, viem: string) => [
  `effect@${effect}`,
  `@effect/platform-node@${effect}`,
  `@effect/platform-node-shared@${effect}`,
  `@mikro-orm/core@${manifest.dependencies["@mikro-orm/core"]}`,
  `viem@${viem}`,
  `graphql@${manifest.dependencies.graphql}`,
  `graphql-ws@${manifest.dependencies["graphql-ws"]}`,
]

/** A repository with the files of the checkout, including changes that are not committed. */
export const clone = async (name: string): Promise<Project> => {
  const repository = new Project(name)
  for (const entry of readdirSync(root)) if (!/^(\.git|node_modules|dist|data)$/.test(entry)) repository.copy(entry)
  const settings = ["user.name=test", "user.email=test@example.org", "commit.gpgsign=false"].flatMap((s) => ["-c", s])
  await repository.run(["git", "init"])
  await repository.run(["git", "add", "."])
  await repository.run(["git", ...settings, "commit", "--message", "Test"])
  return repository
}

/** Builds the package and returns the path of its tarball. */
export const pack = async (): Promise<string> => {
  const destination = new Project("packed")
  await destination.run(["npm", "pack", "--prefix", root, root])
  return destination.path(`blockwatcher-${manifest.version}.tgz`)
}

/** The program has its own versions of graphql and of a broker's client. */
export const installTarball = (project: Project, tarball: string) =>
  project.run([...NPM_INSTALL, tarball, `effect@${OLDEST_EFFECT}`, `graphql@${OLDEST_GRAPHQL}`, "amqplib@0.10"])

export const installFromGit = async (project: Project, repository: Project) => {
  // Refreshes the cached lists of versions, so that the newest is found.
  await project.run([
    "npm",
    "install",
    "--dry-run",
    "--prefer-online",
    "--legacy-peer-deps",
    "effect@4",
    "@effect/platform-node@4",
  ])
  await project.run([...NPM_INSTALL, `git+${pathToFileURL(repository.folder)}`, ...companions("4", "2")])
}

export const installWithPnpm = async (project: Project, tarball: string) => {
  const tool = new Project("pnpm-itself")
  await tool.run([...NPM_INSTALL, PNPM])
  await project.run([
    tool.path("node_modules/.bin/pnpm"),
    "add",
    "--prefer-offline",
    tarball,
    ...companions(OLDEST_EFFECT, OLDEST_VIEM),
  ])
}
