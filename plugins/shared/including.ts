/** `Fields`, if the options certainly include `What`. */
export type Including<Options, What, Fields> = Options extends { readonly include: infer All }
  ? true extends { [I in keyof All]: All[I] extends What ? true : never }[keyof All & `${number}`]
    ? Fields
    : unknown
  : unknown
