// Loads a build of the constructs, including the extra copies that a company's linked construct library would bring.
import { cp, mkdtemp, symlink } from 'node:fs/promises'
import { createRequire } from 'node:module'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import type * as constructs from '../../../lib/index.js'

export type Library = typeof constructs

/** One build of the package, loaded three times. */
export interface Libraries {
  readonly main: Library
  /** A second copy that shares the app's CDK. */
  readonly secondPackage: Library
  /** A second copy with its own CDK. */
  readonly secondCdk: Library
}

/** The `node_modules` folder that provides the apps' CDK. */
export const modulesFolder = path.resolve(createRequire(import.meta.url).resolve('aws-cdk-lib'), '../..')

/**
 * @param packageFolder A built checkout or an installed package.
 * @param scratchFolder Receives the copies.
 */
export async function loadLibraries(packageFolder: string, scratchFolder: string): Promise<Libraries> {
  const folder = await mkdtemp(path.join(scratchFolder, 'libraries-'))
  await symlink(modulesFolder, path.join(folder, 'node_modules'))

  const linkedFolder = path.join(folder, 'second-cdk')
  for (const name of ['aws-cdk-lib', 'constructs']) {
    await cp(path.join(modulesFolder, name), path.join(linkedFolder, 'node_modules', name), {
      recursive: true,
      filter: (file) => !/\.(d\.ts|md|gz|map|jsii)$/.test(file),
    })
  }

  return {
    main: await importLibrary(packageFolder),
    secondPackage: await importCopy(packageFolder, path.join(folder, 'second-package')),
    secondCdk: await importCopy(packageFolder, linkedFolder),
  }
}

async function importCopy(packageFolder: string, folder: string): Promise<Library> {
  for (const part of ['package.json', 'dist/esm']) {
    await cp(path.join(packageFolder, part), path.join(folder, part), { recursive: true })
  }
  await symlink(path.join(packageFolder, 'dist/lambdas'), path.join(folder, 'dist/lambdas'))
  return importLibrary(folder)
}

async function importLibrary(folder: string): Promise<Library> {
  return (await import(pathToFileURL(path.join(folder, 'dist/esm/lib/index.js')).href)) as Library
}
