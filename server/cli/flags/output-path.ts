import { Param } from "effect/cli"

export const isStandardOutput = (path: string): boolean => path === "-" || path === "/dev/stdout"

/** Refuses `-` as the file or folder that a command writes, which would otherwise get that name. */
export const onDisk = <Kind extends Param.ParamKind>(path: Param.Param<Kind, string>) =>
  Param.filter(
    path,
    (written) => !isStandardOutput(written),
    () => "a path, because this cannot be written to standard output",
  )
