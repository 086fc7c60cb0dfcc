import type { Feed } from '../feed.js';
import type { Input, News } from '../model/input.js';

type ClusterNews = Extract<News, { readonly type: 'cluster' }>;

/** Merges feeds. Each may report its own servers, and the merged feed lists those of all. */
export function mergeFeeds(...feeds: readonly Feed[]): Feed {
  return {
    start(deliver) {
      const reports = new Map<Feed, ClusterNews>();
      const withAll = (feed: Feed, input: Input): Input => {
        if (input.news.type !== 'cluster') return input;
        reports.set(feed, input.news);
        return { ...input, news: union([...reports.values()]) };
      };
      const stops = feeds.map((feed) => feed.start((inputs) => deliver(inputs.map((input) => withAll(feed, input)))));
      return () => {
        for (const stop of stops) stop();
      };
    },
    want(want) {
      for (const feed of feeds) feed.want(want);
    },
  };
}

function union(reports: readonly ClusterNews[]): ClusterNews {
  const names = new Set(reports.map(({ cluster }) => cluster).filter((name) => name !== ''));
  const servers = new Map(reports.flatMap((one) => one.servers.map((server) => [server.id, server])));
  return { type: 'cluster', cluster: [...names].join(', '), servers: [...servers.values()] };
}
