/** A promise that is settled from outside. */

const ignore = (): void => undefined;

/** Its rejection never counts as unhandled. */
export class Deferred<T = void> {
  resolve: (value: T) => void = ignore;
  reject: (error: unknown) => void = ignore;
  readonly promise: Promise<T> = new Promise((resolve, reject) => {
    this.resolve = resolve;
    this.reject = (error) => {
      this.promise.catch(ignore);
      reject(error);
    };
  });
}
