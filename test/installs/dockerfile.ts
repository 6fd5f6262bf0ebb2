import { exec } from "node:child_process"
import { cpSync, mkdirSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { promisify } from "node:util"

/** Runs a Dockerfile's instructions without a container engine. The image's own directories are made in `folder`. */
export const buildImage = async (context: string, folder: string) => {
  const read = (name: string) => readFileSync(join(context, name), "utf8")
  const lines = read("Dockerfile")
    .replaceAll(/\s*\\\n\s*/g, " ")
    .replaceAll(/(?<=[ =:])\/(src|out|app|data)\b/g, `${folder}/$1`)
    .split("\n")
  const PATH = `${dirname(process.execPath)}:${process.env["PATH"]}`
  const env: Record<string, string> = {}
  /** The arguments of the last instruction of each kind. */
  const last: Record<string, string> = {}
  for (const line of lines.filter((text) => /^[A-Z]/.test(text))) {
    const [instruction, ...words] = line.split(" ")
    const rest = (last[instruction!] = words.join(" "))
    const cwd = last["WORKDIR"]!
    if (instruction === "WORKDIR") {
      mkdirSync(cwd, { recursive: true })
    } else if (instruction === "RUN") {
      await promisify(exec)(rest, { cwd, env: { ...process.env, PATH } })
    } else if (line === "COPY . .") {
      for (const [name] of read(".dockerignore").matchAll(/(?<=^!).+/gm))
        cpSync(join(context, name), join(cwd, name), { recursive: true })
    } else if (instruction === "COPY") {
      cpSync(words.at(-2)!, words.at(-1)!, { recursive: true, verbatimSymlinks: true })
    } else if (instruction === "ENV") {
      Object.assign(env, Object.fromEntries(words.map((word) => word.replace("$PATH", PATH).split(/=(.*)/, 2))))
    }
  }
  const command = (instruction: string): Array<string> => JSON.parse(last[instruction]!.replace(/^[^[]*/, ""))
  return {
    env,
    cwd: last["WORKDIR"]!,
    user: last["USER"],
    command: [...command("ENTRYPOINT"), ...command("CMD")],
    healthCheck: command("HEALTHCHECK"),
  }
}
